// tools/naru/cli/command_words.cpp
#include "tools/naru/cli/command_words.hpp"

#include <CLI/CLI.hpp>

namespace naru::tools {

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
                                   {"ca", "remove"}}) {
    app.get_subcommand(noun)->get_subcommand(verb)->alias("delete");
  }
}

bool has_own_subcommand(const CLI::App& noun) {
  const std::vector<CLI::App*> named = noun.get_subcommands();
  return !named.empty() && named.front()->get_name() != "list";
}

}  // namespace naru::tools
