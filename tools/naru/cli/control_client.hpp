// tools/naru/cli/control_client.hpp
//
// ControlClient speaks the broker's control interface: HTTP with JSON, over its Unix socket or
// over the network with a token.
//
// Edge (libcurl, blocking). Lives on the one thread of naru.
// Owned by: the command that runs; holds one connection open between requests.
// Bounded by: an answer of 256 MiB, and a limit on the time without progress.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "broker/text/percent.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"
#include "tools/naru/cli/api_address.hpp"
#include "tools/naru/cli/member_labels.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {

// The socket to use: the one given, else $NARU_SOCKET, else ./var/naru.sock, /run/naru/naru.sock or
// /var/lib/naru/naru.sock, the first that exists. The error tells what was tried, how to start.
Result<std::string> find_socket(const std::string& given);

using broker::percent_encode;

// A not_found with the command behind it that lists what there is; other errors as they are.
Error with_remedy(Error error, const char* remedy);

class ControlClient {
 public:
  // Connects with the first request.
  static Result<ControlClient> open(const ApiOptions& options);
  // For a socket that need not exist yet.
  static ControlClient open_socket(std::string path) { return {std::move(path), std::nullopt}; }

  ControlClient(ControlClient&&) noexcept;
  ControlClient& operator=(ControlClient&&) noexcept;
  ~ControlClient();

  struct Request {
    const char* method = "GET";
    std::string path;       // With its query, encoded; begins with /v1.
    std::string body = {};  // JSON, or empty for none.
    Millis wait{0};         // How long the broker may hold a long poll.
    Millis limit{10'000};   // For any other time without progress.
    long also_good = 0;     // A status whose JSON is an answer, no error.
    std::string file = {};  // The path of a file that is streamed as the body.
  };
  // The answer's JSON. An error of the broker keeps its sentence: not_found for 404, refused for
  // 401, 403 and 409, invalid for other 4xx, busy for 503, io for other 5xx; unavailable when
  // nobody answered. Warns on stderr if the answer is incomplete, or with --require-complete
  // returns `refused`.
  Result<Json> call(const Request& request);
  Result<std::string> text(const Request& request);  // The same where the answer is no JSON.
  Result<Json> get(std::string path) { return call({.path = std::move(path)}); }
  // Asks for the members at the first call. If that fails, the labels have only numbers.
  const MemberLabels& members();

  bool is_remote() const { return remote_.has_value(); }
  // The saved context that named this broker, or an empty string.
  const std::string& context() const { return context_; }

 private:
  struct Transfer;
  struct Answer {
    long status = 0;
    std::string body;
    bool has_warning = false;
  };
  ControlClient(std::string socket, std::optional<RemoteApi> remote);
  void set_destination(const std::string& path);
  Result<Answer> perform(const Request& request);
  void warn_once(const std::string& text);

  std::string socket_;  // Empty if remote_ is set.
  std::optional<RemoteApi> remote_;
  std::string context_;
  bool requires_complete_ = false;
  std::unique_ptr<Transfer> transfer_;
  std::optional<MemberLabels> members_;
  std::set<std::string> warnings_;  // That were printed.
};

}  // namespace naru::tools
