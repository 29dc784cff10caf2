// tools/naru/cli/command_words.cpp
#include "tools/naru/cli/command_words.hpp"

#include <algorithm>
#include <array>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/command_slips.hpp"

namespace naru::tools {
namespace {

// Any other noun is recognized by its verb `list`.
constexpr std::array<std::string_view, 6> nouns_without_list{"metrics", "tags",    "events",
                                                             "trips",   "results", "consumers"};
constexpr std::array<std::string_view, 2> words_without_plural{"held", "retained"};

bool has_word(const CLI::App& parent, const std::string& word) {
  return !parent.get_subcommands([&](const CLI::App* each) { return each->check_name(word); })
              .empty();
}

bool is_countable_noun(const CLI::App& command) {
  const std::string_view name = command.get_name();
  if (std::ranges::count(words_without_plural, name) != 0) return false;
  return has_word(command, "list") || std::ranges::count(nouns_without_list, name) != 0;
}

void add_other_spellings(CLI::App& parent) {
  for (CLI::App* const command : parent.get_subcommands({})) {
    const std::string& name = command->get_name();
    std::string other = name == "list" ? "ls" : "";
    if (is_countable_noun(*command))
      other = name.ends_with('s') ? name.substr(0, name.size() - 1) : name + "s";
    if (!other.empty() && !has_word(parent, other)) command->alias(other);
    add_other_spellings(*command);
  }
}

// Returns true if parsing ended at a noun that needs a verb, and only options follow it.
bool lacks_only_list(CLI::App& app) {
  const CLI::App& noun = last_named(app);
  const std::vector<std::string> rest = app.remaining(true);
  return noun.get_require_subcommand_min() != 0 && has_word(noun, "list") &&
         (rest.empty() || rest.front().starts_with('-'));
}

}  // namespace

void add_common_verbs(CLI::App& app) {
  // These list without a verb. With it, they take the same options.
  for (const std::string noun :
       {"held", "subscriptions", "sources", "sinks", "nodes", "lanes", "routes"}) {
    CLI::App* const list = app.get_subcommand(noun)->add_subcommand("list", "Same as naru " + noun);
    list->fallthrough()->footer("Example: naru " + noun + " list");
  }
  for (const auto& [noun, verb] : {std::pair{"devices", "erase"},
                                   {"clients", "forget"},
                                   {"retained", "clear"},
                                   {"token", "revoke"},
                                   {"bans", "remove"},
                                   {"ca", "remove"}}) {
    app.get_subcommand(noun)->get_subcommand(verb)->alias("delete");
  }
  add_other_spellings(app);
}

void parse_command_line(CLI::App& app, int argc, char** argv) {
  try {
    app.parse(argc, argv);
  } catch (const CLI::RequiredError&) {
    if (!lacks_only_list(app)) throw;
    std::vector<const char*> words(argv, argv + argc);
    const CLI::App& noun = last_named(app);
    // The value of a global option can be spelled like the noun.
    const auto before_noun =
        std::ranges::adjacent_find(words, [&](const char* earlier, const char* word) {
          const CLI::Option* const option = app.get_option_no_throw(earlier);
          return noun.check_name(word) && (option == nullptr || option->get_items_expected() == 0);
        });
    if (before_noun == words.end()) throw;
    words.insert(before_noun + 2, "list");
    app.parse(static_cast<int>(words.size()), words.data());
  }
}

bool has_own_subcommand(const CLI::App& noun) {
  const std::vector<CLI::App*> named = noun.get_subcommands();
  return !named.empty() && named.front()->get_name() != "list";
}

}  // namespace naru::tools
