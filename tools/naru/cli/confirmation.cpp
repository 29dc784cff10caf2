// tools/naru/cli/confirmation.cpp
#include "tools/naru/cli/confirmation.hpp"

#include <fstream>
#include <iostream>

#include <unistd.h>
#include <CLI/CLI.hpp>

#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

// Returns the outermost of the programs that only run this process as another user, or else this
// process. Those programs may give their command a process group, whoever has started them.
pid_t command_process() {
  pid_t command = getpid();
  for (pid_t parent = getppid();;) {
    std::ifstream stat{"/proc/" + std::to_string(parent) + "/stat"};  // PID (NAME) STATE PARENT
    std::string pid, name, state;
    stat >> pid >> name >> state;
    if (name != "(sudo)" && name != "(su)" && name != "(runuser)") return command;
    command = parent;
    if (!(stat >> parent)) return command;
  }
}

// An interactive shell makes each command the leader of a process group. A script does not.
bool is_typed() {
  const pid_t command = command_process();
  return getpgid(command) == command;
}

// Asks on stderr, and names the broker's context. Returns true only for the answer "y" or "yes".
// REQUIRES: is_typed_on_terminal().
bool ask_to_continue(const ControlClient& broker) {
  if (!broker.context().empty()) std::cerr << "Context '" << broker.context() << "': ";
  std::cerr << "Continue? [y/N] " << std::flush;
  std::string answer;
  if (!std::getline(std::cin, answer)) std::cerr << '\n';
  return answer == "y" || answer == "Y" || answer == "yes";
}

}  // namespace

bool is_typed_on_terminal() {
  return isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1 && is_typed();
}

void Confirmation::add_flag(CLI::App& command) {
  command.add_flag("--yes", has_yes_,
                   in_script_ == InScript::needs_yes
                       ? "Confirm; without it, a typed command asks and a script changes nothing"
                       : "Confirm; without it, a typed command asks first");
}

bool Confirmation::is_needed() const {
  return !has_yes_ && (in_script_ == InScript::needs_yes || is_typed_on_terminal());
}

Result<void> Confirmation::require(const ControlClient& broker,
                                   const std::string& consequence) const {
  if (!is_needed()) return {};
  if (!is_typed_on_terminal())
    return Error{Errc::refused, consequence + "; nothing was done without --yes"};
  print_error(consequence);
  if (!ask_to_continue(broker)) return Error{Errc::refused, "nothing was done"};
  return {};
}

}  // namespace naru::tools
