// tools/naru/cli/global_options.cpp
#include "tools/naru/cli/global_options.hpp"

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/command_slips.hpp"
#include "tools/naru/cli/context_choice.hpp"

namespace naru::tools {
namespace {

const OfflineCommand* find_offline_command(const Invocation& invocation, const CLI::App& command) {
  for (const CLI::App* each = &command; each != nullptr; each = each->get_parent()) {
    const auto found = invocation.offline.find(each);
    if (found != invocation.offline.end()) return &found->second;
  }
  return nullptr;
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

Result<void> settle_global_options(CLI::App& app, Invocation& invocation) {
  const CLI::App& command = last_named(app);
  const OfflineCommand* const offline = find_offline_command(invocation, command);
  if (offline == nullptr) return apply_context(invocation.api);
  if (offline->accepts_all) return {};
  auto checked = refuse_ignored_options(app, path_of(command), *offline);
  if (checked) warn_of_default_host(command);
  return checked;
}

}  // namespace naru::tools
