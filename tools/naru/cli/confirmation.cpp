// tools/naru/cli/confirmation.cpp
#include "tools/naru/cli/confirmation.hpp"

#include <iostream>

#include <unistd.h>
#include <CLI/CLI.hpp>

#include "tools/naru/cli/output.hpp"

namespace naru::tools {

bool is_interactive() { return isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1; }

bool ask_yes_or_no(const std::string& question) {
  std::cerr << printable(question) << " [y/N] " << std::flush;
  std::string answer;
  if (!std::getline(std::cin, answer)) std::cerr << '\n';
  return answer == "y" || answer == "Y" || answer == "yes";
}

void Confirmation::add_flag(CLI::App& command) {
  command.add_flag("--yes", has_yes_,
                   in_script_ == InScript::needs_yes
                       ? "Confirm; without it, a terminal asks and a script changes nothing"
                       : "Confirm; without it, a terminal asks first");
}

bool Confirmation::is_needed() const {
  return !has_yes_ && (in_script_ == InScript::needs_yes || is_interactive());
}

Result<void> Confirmation::require(const std::string& consequence) const {
  if (!is_needed()) return {};
  if (!is_interactive())
    return Error{Errc::refused, consequence + "; nothing was done without --yes"};
  print_error(consequence);
  if (!ask_yes_or_no("Continue?")) return Error{Errc::refused, "nothing was done"};
  return {};
}

}  // namespace naru::tools
