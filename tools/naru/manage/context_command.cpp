// tools/naru/manage/context_command.cpp: `naru context`, saved addresses and tokens of brokers.
#include <filesystem>

#include <CLI/CLI.hpp>

#include "broker/text/saved_text.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/context_choice.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/password_input.hpp"
#include "tools/naru/cli/saved_contexts.hpp"
#include "tools/naru/manage/option_edit.hpp"

namespace naru::tools {
namespace {

struct ContextOptions {
  std::string name, token_file;
  bool selects_none = false;
  OptionEdit edit;
};

using ContextRun = Outcome (*)(const Invocation&, const ContextOptions&, SavedContexts&);

// It has no token, only whether there is one.
Json describe_context(const SavedContexts& contexts, const std::string& name) {
  const SavedContext& context = contexts.by_name.at(name);
  const auto text_or_null = [](const std::string& text) {
    return text.empty() ? Json() : Json(text);
  };
  return Json{{"name", name},
              {"selected", name == contexts.selected},
              {"url", text_or_null(context.url)},
              {"socket", text_or_null(context.socket)},
              {"has_token", !context.token.empty()},
              {"api_cafile", text_or_null(context.cafile)}};
}

void warn_of_overridden_selection(const SavedContexts& contexts) {
  const std::string variable = overriding_variable();
  if (contexts.selected.empty() || variable.empty()) return;
  print_error(variable + " is set, and takes precedence over the selected context");
}

Result<std::string> read_context_token(const std::string& file) {
  const Result<Bytes> saved = file == "-" ? Result<Bytes>{read_secret("Token: ")} : read_file(file);
  if (!saved) return saved.error();
  const auto text = broker::decode_saved_text(*saved);
  if (!text) return Error{Errc::invalid, file + ": " + text.error().text};
  constexpr const char* blanks = " \t\r\n";
  const std::size_t first = text->find_first_not_of(blanks);
  if (first == std::string::npos) return Error{Errc::invalid, "--token-file gave no token"};
  return text->substr(first, text->find_last_not_of(blanks) + 1 - first);
}

// A context is used from any directory.
std::string absolute_or_empty(const std::string& path) {
  return path.empty() ? path : std::filesystem::absolute(path).lexically_normal().string();
}

Json options_of(const SavedContext& context) {
  Json options = Json::object();
  if (!context.url.empty()) options["url"] = context.url;
  if (!context.socket.empty()) options["socket"] = context.socket;
  if (!context.token.empty()) options["token"] = context.token;
  if (!context.cafile.empty()) options["cafile"] = context.cafile;
  return options;
}

// An earlier token never goes to a new address, and a socket excludes the options of a URL.
Result<SavedContext> edit_context(SavedContext stored, const SavedContext& named,
                                  const OptionEdit& edit) {
  if (!named.socket.empty()) stored = {};
  if (!named.url.empty() && named.url != stored.url) stored = {{}, {}, {}, stored.cafile};
  const Result<Json> edited = edit.apply(options_of(stored), options_of(named));
  if (!edited) return edited.error();
  return SavedContext{edited->value("url", ""), edited->value("socket", ""),
                      edited->value("token", ""), edited->value("cafile", "")};
}

Outcome set_context(const Invocation& invocation, const ContextOptions& options,
                    SavedContexts& contexts) {
  const ApiOptions& api = invocation.api;
  SavedContext named{api.url, absolute_or_empty(api.socket), api.token,
                     absolute_or_empty(api.cafile)};
  if (!options.token_file.empty()) {
    if (!api.token.empty()) return Error{Errc::invalid, "give --token or --token-file, not both"};
    auto token = read_context_token(options.token_file);
    if (!token) return token.error();
    named.token = std::move(*token);
  }
  auto edited = edit_context(contexts.by_name[options.name], named, options.edit);
  if (!edited) return edited.error();
  SavedContext& context = *edited;
  if (const auto checked = check_context(options.name, context); !checked) return checked.error();
  if (!context.cafile.empty()) {
    if (const auto readable = read_file(context.cafile); !readable) return readable.error();
  }
  const bool lacks_token = !context.url.empty() && context.token.empty();
  contexts.by_name[options.name] = std::move(context);
  if (const auto saved = save_contexts(contexts); !saved) return saved.error();
  print_answer(
      describe_context(contexts, options.name), invocation.json,
      "context " + options.name + " was saved" + (lacks_token ? " without a token" : "") + "\n");
  return ExitCode::done;
}

Outcome use_context(const Invocation& invocation, const ContextOptions& options,
                    SavedContexts& contexts) {
  if (!options.selects_none) {
    if (options.name.empty()) return Error{Errc::invalid, "give the name of a context, or --none"};
    if (const auto found = contexts.find(options.name); !found) return found.error();
  }
  contexts.selected = options.name;
  if (const auto saved = save_contexts(contexts); !saved) return saved.error();
  print_answer(
      Json{{"selected", options.selects_none ? Json() : Json(options.name)}}, invocation.json,
      (options.selects_none ? "no context" : "context " + options.name) + " is selected\n");
  warn_of_overridden_selection(contexts);
  return ExitCode::done;
}

Outcome list_contexts(const Invocation& invocation, const ContextOptions& /*options*/,
                      SavedContexts& contexts) {
  Json list = Json::array();
  for (const auto& each : contexts.by_name) list.push_back(describe_context(contexts, each.first));
  print_list(list,
             {{"NAME", "name"},
              {"SELECTED", "selected"},
              {"URL", "url"},
              {"SOCKET", "socket"},
              {"TOKEN", "has_token"},
              {"CAFILE", "api_cafile"}},
             invocation.json);
  warn_of_overridden_selection(contexts);
  return ExitCode::done;
}

Outcome delete_context(const Invocation& invocation, const ContextOptions& options,
                       SavedContexts& contexts) {
  if (const auto found = contexts.find(options.name); !found) return found.error();
  const bool was_selected = contexts.selected == options.name;
  contexts.by_name.erase(options.name);
  if (was_selected) contexts.selected.clear();
  if (const auto saved = save_contexts(contexts); !saved) return saved.error();
  print_answer(Json{{"deleted", options.name}}, invocation.json,
               "context " + options.name + " was deleted" +
                   (was_selected ? "; no context is selected\n" : "\n"));
  return ExitCode::done;
}

}  // namespace

void add_context_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group =
      add_command_group(app, "context", "Save the addresses and tokens of brokers, and select one",
                        "context use staging");
  invocation.declare_offline(group, uses_files);
  const auto options = std::make_shared<ContextOptions>();
  const auto add = [&](const char* name, const char* help, const char* footer,
                       ContextRun run) -> CLI::App& {
    CLI::App* const command = group.add_subcommand(name, help);
    command->footer(footer);
    command->callback([&invocation, options, run] {
      invocation.run = [&invocation, options, run]() -> Outcome {
        auto contexts = load_contexts();
        if (!contexts) return contexts.error();
        return run(invocation, *options, *contexts);
      };
    });
    return *command;
  };
  CLI::App& set =
      add("set", "Create or change a context",
          "Saves --url with its token and --api-cafile, or --socket, in "
          "~/.config/naru/contexts.json.\n"
          "Example: naru context set staging --url https://staging.example:8443 --token-file -",
          set_context);
  invocation.declare_offline(
      set, {"only saves an address", "--json --socket --url --token --api-cafile"});
  add_required(set, "name", options->name, "Name of the context");
  add_nonempty(set, "--token-file", "FILE", options->token_file,
               "Read the token from this file; - asks for it, or reads standard input");
  options->edit.add_flags(set, {{"token", {"token"}}, {"api-cafile", {"cafile"}}});
  CLI::App& use = add("use", "Select the context for commands that name no broker",
                      "Example: naru context use staging", use_context);
  CLI::Option* const name = add_nonempty(use, "name", "NAME", options->name, "Name of the context");
  use.add_flag("--none", options->selects_none, "Select no context")->excludes(name);
  add("list", "List the contexts, without their tokens", "Example: naru context list",
      list_contexts);
  add_required(add("delete", "Delete a context and its copy of the token",
                   "Example: naru context delete staging", delete_context),
               "name", options->name, "Name of the context");
}

}  // namespace naru::tools
