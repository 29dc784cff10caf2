// tools/naru/cli/context_choice.cpp
#include "tools/naru/cli/context_choice.hpp"

#include <filesystem>

#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/saved_contexts.hpp"

namespace naru::tools {
namespace {

bool has_address_variable() {
  return !read_variable("NARU_URL").empty() || !read_variable("NARU_SOCKET").empty();
}

// A script that names no broker may have been written for the local one, before any selection.
Result<void> admit_selection_in_script(const std::string& name, const SavedContext& context) {
  const auto local = find_socket("");
  std::error_code ignored;
  // std::filesystem::equivalent() fails for sockets.
  if (local && std::filesystem::canonical(*local, ignored) !=
                   std::filesystem::canonical(context.socket, ignored)) {
    return Error{Errc::invalid, "context '" + name + "' is selected, and this machine has " +
                                    *local +
                                    "; in a script, choose with --context, --socket, "
                                    "NARU_CONTEXT or NARU_SOCKET"};
  }
  print_error("using the selected context '" + name + "' (" + context.url + context.socket + ")");
  return {};
}

// $NARU_TOKEN may belong to another broker, so it goes only to a context that expects it.
Result<std::string> token_for_context(const ApiOptions& api, const std::string& name,
                                      const SavedContext& context) {
  if (!api.token.empty() || context.url.empty()) return api.token;
  std::string variable = read_variable("NARU_URL").empty() ? read_variable("NARU_TOKEN") : "";
  const bool is_named = !api.context.empty() || !read_variable("NARU_CONTEXT").empty();
  if (context.token.empty() && is_named) return variable;
  if (variable.empty() || variable == context.token || !api.context.empty()) return context.token;
  return Error{Errc::invalid,
               "NARU_TOKEN is set, and context '" + name +
                   "' does not have that token; unset NARU_TOKEN, or name the broker "
                   "with --context, --url or NARU_URL"};
}

}  // namespace

std::string overriding_variable() {
  for (const char* const name : {"NARU_URL", "NARU_SOCKET", "NARU_CONTEXT"}) {
    if (!read_variable(name).empty()) return name;
  }
  return {};
}

std::string default_context_name() {
  if (has_address_variable()) return {};
  if (std::string name = read_variable("NARU_CONTEXT"); !name.empty()) return name;
  const auto contexts = load_contexts();
  return contexts ? contexts->selected : "";
}

Result<void> apply_context(ApiOptions& api) {
  if (!api.url.empty() || !api.socket.empty()) return {};
  if (api.context.empty() && has_address_variable()) return {};
  const auto contexts = load_contexts();
  if (!contexts) return contexts.error();
  const std::string named = api.context.empty() ? read_variable("NARU_CONTEXT") : api.context;
  const std::string name = named.empty() ? contexts->selected : named;
  if (name.empty()) return {};
  const auto context = contexts->find(name);
  if (!context) return context.error();
  auto token = token_for_context(api, name, *context);
  if (!token) return token.error();
  if (named.empty() && !is_typed_on_terminal()) {
    if (auto admitted = admit_selection_in_script(name, *context); !admitted) return admitted;
  }
  api.context = name;
  api.url = context->url;
  api.socket = context->socket;
  api.token = std::move(*token);
  if (api.cafile.empty()) api.cafile = context->cafile;
  return {};
}

}  // namespace naru::tools
