// tools/naru/cli/command_slips.cpp
#include "tools/naru/cli/command_slips.hpp"

#include <algorithm>

#include <CLI/CLI.hpp>

#include "storage/base/options.hpp"
#include "tools/naru/cli/argument_checks.hpp"

namespace naru::tools {
namespace {

std::vector<std::string_view> command_names(const CLI::App& app) {
  std::vector<std::string_view> names;
  for (const CLI::App* each : app.get_subcommands([](const CLI::App*) { return true; })) {
    names.push_back(each->get_name());
  }
  return names;
}

std::string no_such_option(const CLI::App& command, const std::string& word) {
  std::vector<std::string_view> known;
  for (const CLI::App* each = &command; each != nullptr; each = each->get_parent()) {
    for (const CLI::Option* const option : each->get_options())
      known.insert(known.end(), option->get_lnames().begin(), option->get_lnames().end());
  }
  const std::string written = word.substr(0, word.find('='));
  const std::string name = written.substr(std::min(written.find_first_not_of('-'), written.size()));
  const auto begins_so = std::ranges::find_if(
      known, [&](std::string_view each) { return name.size() > 2 && each.starts_with(name); });
  const std::string_view near = begins_so != known.end() ? *begins_so : find_nearest(name, known);
  const std::string text = "there is no option " + in_quotes(written);
  if (!near.empty()) return text + "; did you mean '--" + std::string{near} + "'?";
  return text + "; `" + path_of(command) + " --help` lists them";
}

}  // namespace

CLI::App& last_named(CLI::App& app) {
  CLI::App* last = &app;
  while (!last->get_subcommands().empty()) last = last->get_subcommands().back();
  return *last;
}

std::string path_of(const CLI::App& app) {
  const CLI::App* const parent = app.get_parent();
  return parent == nullptr ? app.get_name() : path_of(*parent) + " " + app.get_name();
}

std::string no_such_command(const CLI::App& parent, const std::string& word) {
  const std::vector<std::string_view> known = command_names(parent);
  const std::string_view near = find_nearest(word, known);
  std::string text = "there is no command " + in_quotes(word);
  if (!near.empty()) return text + "; did you mean '" + std::string{near} + "'?";
  return text + "; `" + path_of(parent) + " --help` lists them";
}

std::string fault_of_command(CLI::App& app, bool asked_for_help) {
  const CLI::App& last = last_named(app);
  if (last.get_require_subcommand_min() == 0) return {};
  // A word that nobody took; those of options come before it.
  const std::vector<std::string> words = app.remaining(true);
  const auto word = std::ranges::find_if(words, [](const auto& w) { return !w.starts_with('-'); });
  if (word != words.end()) return no_such_command(last, *word);
  if (asked_for_help) return {};
  if (!words.empty()) return no_such_option(last, words.front());
  std::string text = "a subcommand is required:";
  for (const std::string_view name : command_names(last)) text.append(" ").append(name);
  return text + "; `" + path_of(last) + " --help` explains";
}

std::string fault_of_option(CLI::App& app) {
  for (const std::string& word : app.remaining(true)) {
    if (word.starts_with('-') && word.find_first_not_of("-.0123456789") != std::string::npos)
      return no_such_option(last_named(app), word);
  }
  return {};
}

}  // namespace naru::tools
