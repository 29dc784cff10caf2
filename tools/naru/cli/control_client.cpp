// tools/naru/cli/control_client.cpp
#include "tools/naru/cli/control_client.hpp"

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include <curl/curl.h>
#include <sys/stat.h>

#include "broker/net/http_client/system_cas.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/address_shape.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

constexpr std::size_t answer_bytes_max = std::size_t{256} << 20;

size_t append_answer(char* data, size_t size, size_t count, void* target) {
  auto& answer = *static_cast<std::string*>(target);
  if (answer.size() + size * count > answer_bytes_max) return 0;  // Ends the transfer.
  answer.append(data, size * count);
  return size * count;
}

// Ends a transfer that makes no progress. A limit on its whole time would also end a large response
// on a slow link.
struct StallWatch {
  Millis limit;
  curl_off_t transferred = 0;
  std::chrono::steady_clock::time_point progress_at = std::chrono::steady_clock::now();
};

// libcurl calls it at least once a second.
int check_progress(void* target, curl_off_t, curl_off_t received, curl_off_t, curl_off_t sent) {
  auto& watch = *static_cast<StallWatch*>(target);
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(watch.transferred, received + sent) != received + sent) watch.progress_at = now;
  return now - watch.progress_at >= watch.limit ? 1 : 0;
}

Error no_access(const std::string& socket) {
  return {Errc::unavailable, "no access to " + socket +
                                 ": only the broker's user and root can use the control socket: "
                                 "run as one of them, for example with sudo"};
}

constexpr const char* trial_socket = "./var/naru.sock";  // Of `narud --data ./var`.

// 0 for a socket, else an errno: ENOTSOCK for anything else that is there.
int fault_of(const std::string& path) {
  struct stat found{};
  if (stat(path.c_str(), &found) != 0) return errno;
  return S_ISSOCK(found.st_mode) ? 0 : ENOTSOCK;
}

Error unreachable(const std::string& socket, CURLcode code, long os_error) {
  if (os_error == EACCES) return no_access(socket);
  const std::string where = "the broker is not responding on " + socket + ": ";
  if (os_error == ECONNREFUSED) {
    const bool of_trial = socket == trial_socket;
    return {Errc::unavailable, where + "it has stopped; start it " +
                                   (of_trial ? "with `narud --data ./var`" : "again")};
  }
  return {Errc::unavailable, where + curl_easy_strerror(code)};
}

Error unreachable(const RemoteApi& api, CURLcode code) {
  const char* remedy = "check that it has a listener with `protocol http_api` there";
  if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
    remedy = "check the host name, and name the certificate's CA with --api-cafile";
  } else if (code == CURLE_SSL_CONNECT_ERROR || code == CURLE_GOT_NOTHING ||
             code == CURLE_UNSUPPORTED_PROTOCOL) {
    remedy = "check that this is the API's port, and whether it needs http:// or https://";
  }
  return {Errc::unavailable, "the broker is not responding on " + api.url + ": " +
                                 curl_easy_strerror(code) + "; " + remedy};
}

using OpenFile = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

// libcurl then asks with `Expect: 100-continue`, so a refusal comes before a large upload.
Result<OpenFile> set_upload(CURL* easy, const std::string& path) {
  struct stat found{};
  if (stat(path.c_str(), &found) == 0 && !S_ISREG(found.st_mode))
    return Error{Errc::invalid, path + " is not a regular file"};
  OpenFile file{std::fopen(path.c_str(), "rbe"), &std::fclose};
  if (!file) return Error{Errc::invalid, "cannot read " + path + ": " + std::strerror(errno)};
  curl_easy_setopt(easy, CURLOPT_UPLOAD, 1L);
  curl_easy_setopt(easy, CURLOPT_READDATA, file.get());
  curl_easy_setopt(easy, CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(found.st_size));
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, 300L);
  return file;
}

Errc errc_of(long status) {
  if (status == 404) return Errc::not_found;
  if (status == 401 || status == 403 || status == 409) return Errc::refused;
  if (status == 503) return Errc::busy;
  return status < 500 ? Errc::invalid : Errc::io;
}

Result<Json> read_answer(long status, const std::string& text) {
  std::optional<Json> answer = read_json(text.empty() ? std::string_view{"null"} : text);
  if (status >= 200 && status < 300) {
    if (!answer) return Error{Errc::io, "the broker's response is not JSON"};
    return std::move(*answer);
  }
  const Json sentence = answer ? find_member(*answer, "error") : Json();
  if (sentence.is_string()) {
    const std::string why = sentence.get<std::string>();
    const bool is_unnamed = status == 503 && why.find("problem") != std::string::npos;
    return Error{errc_of(status), why + (is_unnamed ? "; see `naru status`" : "")};
  }
  // Each refusal of the broker has the member "error".
  return Error{errc_of(status),
               "a proxy or another server, and not the broker, answered with HTTP status " +
                   std::to_string(status) +
                   (status == 413 ? "; raise its limit for request bodies" : "")};
}

}  // namespace

struct ControlClient::Transfer {
  Transfer() : easy(curl_easy_init()), headers(nullptr) {
    headers = curl_slist_append(headers, "Content-Type: application/json");
    headers = curl_slist_append(headers, "Expect:");  // No pause before a large body.
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;
  ~Transfer() {
    curl_slist_free_all(headers);
    curl_easy_cleanup(easy);
  }

  CURL* easy;
  curl_slist* headers;
};

Result<std::string> find_socket(const std::string& given) {
  std::vector<std::string> candidates;
  const char* environment = std::getenv("NARU_SOCKET");
  if (!given.empty()) {
    candidates = {given};
  } else if (environment != nullptr && *environment != '\0') {
    candidates = {environment};
  } else {
    candidates = {"./var/naru.sock", "/run/naru/naru.sock", "/var/lib/naru/naru.sock"};
  }
  std::string tried;
  for (const std::string& path : candidates) {
    const int fault = fault_of(path);
    if (fault == 0) return path;
    if (fault == EACCES) return no_access(path);
    tried += (tried.empty() ? "" : ", ") + path;
    if (fault == ENOTSOCK) {
      tried += ": not a socket";
    } else if (fault != ENOENT) {
      tried += std::string{": "} + std::strerror(fault);
    }
  }
  const bool is_named = candidates.size() == 1;
  if (is_named && (looks_like_address(candidates[0]) || looks_like_port(candidates[0]))) {
    tried += ", which looks like a network address; use --url for an http_api listener";
  }
  return Error{
      Errc::unavailable,
      "no broker's control socket found (tried " + tried + "); " +
          (is_named ? "check that the path matches api_socket and that the broker is running"
                    : "start the service with `systemctl start naru` or a trial broker with "
                      "`narud --data ./var`, or name its socket with --socket")};
}

Error with_remedy(Error error, const char* remedy) {
  if (error.code == Errc::not_found) error.text.append("; ").append(remedy);
  return error;
}

ControlClient::ControlClient(std::string socket, std::optional<RemoteApi> remote)
    : socket_(std::move(socket)),
      remote_(std::move(remote)),
      transfer_(std::make_unique<Transfer>()) {}
ControlClient::ControlClient(ControlClient&&) noexcept = default;
ControlClient& ControlClient::operator=(ControlClient&&) noexcept = default;
ControlClient::~ControlClient() = default;

Result<ControlClient> ControlClient::open(const ApiOptions& options) {
  auto remote = find_remote_api(options);
  if (!remote) return remote.error();
  auto socket =
      remote->has_value() ? Result<std::string>{std::string{}} : find_socket(options.socket);
  if (!socket) return socket.error();
  ControlClient client{std::move(*socket), std::move(*remote)};
  client.context_ = options.context;
  client.requires_complete_ = options.requires_complete;
  return client;
}

void ControlClient::set_destination(const std::string& path) {
  CURL* easy = transfer_->easy;
  curl_easy_setopt(easy, CURLOPT_URL, ((remote_ ? remote_->url : "http://naru") + path).c_str());
  curl_easy_setopt(easy, CURLOPT_NOPROXY, "*");
  if (!remote_) {
    curl_easy_setopt(easy, CURLOPT_UNIX_SOCKET_PATH, socket_.c_str());
    return;
  }
  if (!remote_->token.empty()) {
    curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER);
    curl_easy_setopt(easy, CURLOPT_XOAUTH2_BEARER, remote_->token.c_str());
  }
  broker::trust_system_cas(easy);
  if (!remote_->cafile.empty()) {
    curl_easy_setopt(easy, CURLOPT_CAINFO, remote_->cafile.c_str());
    curl_easy_setopt(easy, CURLOPT_CAPATH, nullptr);
  }
}

Result<ControlClient::Answer> ControlClient::perform(const Request& request) {
  CURL* easy = transfer_->easy;
  Answer answer;
  StallWatch watch{request.limit + request.wait};
  curl_easy_reset(easy);  // Keeps the open connection.
  set_destination(request.path);
  curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, request.method);
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(watch.limit.count()));
  curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, &check_progress);
  curl_easy_setopt(easy, CURLOPT_XFERINFODATA, &watch);
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &append_answer);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &answer.body);
  if (!request.body.empty()) {
    curl_easy_setopt(easy, CURLOPT_HTTPHEADER, transfer_->headers);
    curl_easy_setopt(easy, CURLOPT_POSTFIELDS, request.body.data());
    curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
  }
  const auto upload =
      request.file.empty() ? OpenFile{nullptr, &std::fclose} : set_upload(easy, request.file);
  if (!upload) return upload.error();
  CURLcode code = curl_easy_perform(easy);
  curl_easy_setopt(easy, CURLOPT_NOPROGRESS, 1L);  // The handle outlives the watch.
  if (code == CURLE_ABORTED_BY_CALLBACK) code = CURLE_OPERATION_TIMEDOUT;
  if (code != CURLE_OK) {
    long os_error = 0;
    curl_easy_getinfo(easy, CURLINFO_OS_ERRNO, &os_error);
    return remote_ ? unreachable(*remote_, code) : unreachable(socket_, code, os_error);
  }
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &answer.status);
  curl_header* warning = nullptr;
  if (curl_easy_header(easy, "Warning", 0, CURLH_HEADER, -1, &warning) == CURLHE_OK) {
    answer.has_warning = true;
    BytesView rest = warning->value;  // 299 naru "TEXT", 299 naru "TEXT"
    for (broker::take_until(rest, '"'); !rest.empty(); broker::take_until(rest, '"'))
      warn_once(cell(Json(broker::take_until(rest, '"'))));
  }
  if (answer.status == 401 && remote_ && remote_->token.empty()) {
    return Error{Errc::refused,
                 "this command needs --token or NARU_TOKEN; run `naru token create` on the "
                 "broker's machine to get one"};
  }
  return answer;
}

Result<Json> ControlClient::call(const Request& request) {
  const auto answer = perform(request);
  if (!answer) return answer.error();
  const bool good = request.also_good != 0 && answer->status == request.also_good;
  Result<Json> body = read_answer(good ? 200 : answer->status, answer->body);
  if (!body) return body;
  const bool is_read = std::string_view{request.method} == "GET";
  const bool lacks_lanes = body->contains("missing_lanes");
  // After other changes, `missing` names nodes that follow later, and nothing is incomplete.
  const Json missing = is_read || lacks_lanes ? find_member(*body, "missing") : Json();
  for (const Json& node : missing) {
    warn_once("node " + members().label(node) +
              " did not answer: its data is missing from this answer");
  }
  if (lacks_lanes)
    warn_once("the answer is incomplete: some lanes are unavailable; see naru status");
  if (requires_complete_ && (lacks_lanes || !missing.empty() || (is_read && answer->has_warning))) {
    return Error{Errc::refused, is_read ? "--require-complete: the answer was discarded"
                                        : "--require-complete: only the available lanes took part; "
                                          "repeat the command when all are available"};
  }
  return body;
}

const MemberLabels& ControlClient::members() {
  if (!members_) {
    const auto answer = text({.path = "/v1/nodes"});
    members_.emplace(answer ? read_json(*answer).value_or(Json{}) : Json{});
  }
  return *members_;
}

void ControlClient::warn_once(const std::string& text) {
  if (warnings_.insert(text).second) print_error(text);
}

Result<std::string> ControlClient::text(const Request& request) {
  const auto answer = perform(request);
  if (!answer) return answer.error();
  if (answer->status >= 200 && answer->status < 300) return answer->body;
  return read_answer(answer->status, answer->body).error();
}

}  // namespace naru::tools
