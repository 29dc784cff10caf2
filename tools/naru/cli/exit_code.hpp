// tools/naru/cli/exit_code.hpp
//
// How naru ends: the exit codes that scripts rely on, and what one invocation was asked to do.
//
// Sans-IO. Lives on the one thread of naru; values. Owned by main().
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "storage/base/result.hpp"

namespace CLI {
class App;
}

namespace naru::tools {

enum class ExitCode : unsigned char {
  done = 0,
  not_done = 1,       // It did not happen, for instance the command failed or was refused.
  bad_arguments = 2,  // Nothing was tried.
  unreachable = 3,    // The broker cannot be reached.
};

using Outcome = Result<ExitCode>;

inline ExitCode exit_code_of(const Error& error) {
  if (error.code == Errc::invalid) return ExitCode::bad_arguments;
  if (error.code == Errc::unavailable) return ExitCode::unreachable;
  return ExitCode::not_done;
}

// How to call the API, by the command line or a saved context. An empty value was not given.
struct ApiOptions {
  std::string socket{}, url{}, token{}, cafile{};
  std::string context{};  // With a context, `token` is final: $NARU_TOKEN does not fill it.
  bool requires_complete = false;
};

// Describes a command that does not call the API, and therefore refuses the API's options.
struct OfflineCommand {
  std::string_view instead;  // Completes "it ..." in the refusal.
  // Released scripts give every command --socket. It names this machine, on which the command acts.
  std::string_view accepted = "--json --socket";
  bool accepts_all = false;
};
inline constexpr OfflineCommand uses_mqtt{
    "is an MQTT client; name the broker with -h HOST -p PORT"};
inline constexpr OfflineCommand uses_files{"works on the files of this machine, without a broker"};

struct Invocation {
  // Call it when adding the command. It also covers the subcommands that have no declaration.
  void declare_offline(const CLI::App& command, OfflineCommand use) { offline[&command] = use; }

  ApiOptions api;
  bool json = false;
  std::function<Outcome()> run;  // Set by the command that was named on the command line.
  std::map<const CLI::App*, OfflineCommand> offline;
};

}  // namespace naru::tools
