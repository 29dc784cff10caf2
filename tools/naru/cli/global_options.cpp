// tools/naru/cli/global_options.cpp
#include "tools/naru/cli/global_options.hpp"

#include <algorithm>
#include <array>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/command_slips.hpp"
#include "tools/naru/cli/context_choice.hpp"

namespace naru::tools {
namespace {

// A command that does not call the API, with its subcommands.
struct OfflineCommand {
  std::string_view path;
  std::string_view instead;  // Completes "it ...".
  // Released scripts give every command --socket. It names this machine, on which the command acts.
  std::string_view accepted = "--json --socket";
};

constexpr std::string_view uses_mqtt = "is an MQTT client; name the broker with -h HOST -p PORT";
constexpr std::string_view uses_files = "works on the files of this machine, without a broker";

// The first match counts.
constexpr std::array offline_commands{
    OfflineCommand{"naru pub", uses_mqtt},
    OfflineCommand{"naru sub", uses_mqtt},
    OfflineCommand{"naru fleet", uses_mqtt},
    OfflineCommand{"naru bench", uses_mqtt},
    OfflineCommand{"naru rule test", uses_files},
    OfflineCommand{"naru ca init", uses_files},
    OfflineCommand{"naru passwd", uses_files},
    OfflineCommand{"naru config check", uses_files},
    OfflineCommand{"naru config dump", uses_files},
    OfflineCommand{"naru config reference", "describes this program, without a broker"},
    OfflineCommand{"naru store restore", uses_files},
    OfflineCommand{"naru store dump", uses_files},
    OfflineCommand{"naru store check", uses_files},
    OfflineCommand{"naru store repair", uses_files},
    OfflineCommand{"naru cluster restore", uses_files},
    OfflineCommand{"naru import", uses_files},
    OfflineCommand{"naru context set", "only saves an address",
                   "--json --socket --url --token --api-cafile"},
    OfflineCommand{"naru context", uses_files},
    OfflineCommand{"naru drill", "simulates its own cluster"},
    OfflineCommand{"naru demo", "starts its own broker and prints text", "--socket"},
    OfflineCommand{"naru completion", "prints a shell script"},
};

const OfflineCommand* find_offline_command(const std::string& path) {
  const auto* const found = std::ranges::find_if(offline_commands, [&](const OfflineCommand& each) {
    return (path + " ").starts_with(std::string{each.path} + " ");
  });
  return found == offline_commands.end() ? nullptr : found;
}

Result<void> refuse_ignored_options(const CLI::App& app, const std::string& path,
                                    const OfflineCommand& command) {
  for (const CLI::Option* const option : app.get_options()) {
    const std::string name = option->get_name();
    if (option->count() == 0 || command.accepted.find(name) != std::string_view::npos) continue;
    std::string text = "`" + path + "` does not take ";
    return Error{Errc::invalid, text.append(name).append(": it ").append(command.instead)};
  }
  return {};
}

// After `naru context use`, it is easy to expect that `naru pub` goes to that broker too.
void warn_of_default_host(const CLI::App& command) {
  const CLI::Option* const host = command.get_option_no_throw("--host");
  if (host == nullptr || host->count() != 0) return;
  const std::string name = default_context_name();
  if (name.empty()) return;
  print_error("context '" + name + "' applies only to the API; without -h, `" + path_of(command) +
              "` connects to this machine");
}

}  // namespace

void add_global_options(CLI::App& app, Invocation& invocation) {
  ApiOptions& api = invocation.api;
  CLI::Option* const socket =
      add_nonempty(app, "--socket", "PATH", api.socket,
                   "The broker's control socket (default: $NARU_SOCKET, ./var/naru.sock, "
                   "/run/naru/naru.sock, /var/lib/naru/naru.sock)");
  CLI::Option* const url = add_nonempty(
      app, "--url", "URL", api.url,
      "The broker's http_api listener, such as https://broker:8443 (default: $NARU_URL)");
  url->excludes(socket);
  add_nonempty(app, "--token", "TOKEN", api.token,
               "API token or JWT for --url (default: $NARU_TOKEN, which other users cannot see)");
  add_nonempty(
      app, "--api-cafile", "PATH", api.cafile,
      "PEM file of the CAs to trust for --url (default: $NARU_API_CAFILE, or the system's)");
  add_nonempty(app, "--context", "NAME", api.context,
               "Use this saved context (default: $NARU_CONTEXT, or the selected one)")
      ->excludes(socket)
      ->excludes(url);
  app.add_flag("--require-complete", api.requires_complete,
               "Exit 1 instead of warning if the broker's answer is incomplete or may be outdated");
  app.add_flag("--json", invocation.json, "Print JSON: one value, or one per line");
}

Result<void> settle_global_options(CLI::App& app, ApiOptions& api) {
  const CLI::App& command = last_named(app);
  const std::string path = path_of(command);
  if (path == "naru help") return {};  // Like --help, it may be added to any command line.
  const OfflineCommand* const offline = find_offline_command(path);
  if (offline == nullptr) return apply_context(api);
  auto checked = refuse_ignored_options(app, path, *offline);
  if (checked) warn_of_default_host(command);
  return checked;
}

}  // namespace naru::tools
