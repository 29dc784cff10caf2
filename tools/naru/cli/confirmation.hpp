// tools/naru/cli/confirmation.hpp
//
// Confirmation stands before a step that cannot be undone, such as deleting records. If
// may_ask(), it states the consequence and asks. `--yes` answers in advance.
//
// Edge: reads standard input and /proc, and writes to stderr. Lives on the one thread of naru.
// Owned by: the options of a command.
#pragma once

#include <optional>
#include <string>

#include "storage/base/result.hpp"

namespace CLI {
class App;
}

namespace naru::tools {

class ControlClient;

// Returns true if a person has typed this command at a prompt.
bool is_typed_on_terminal();

// Returns true if standard input and stderr are terminals, and the broker's behaviour has questions
// for this caller: a person who has typed the command, or a script. Only on a terminal does it
// request the status. If that fails, the newest behaviour applies.
bool may_ask(ControlClient& broker);

// Asks on stderr, and names the broker's context. Returns true only for the answer "y" or "yes".
// REQUIRES: may_ask().
bool ask_yes_or_no(const ControlClient& broker, const std::string& question);

class Confirmation {
 public:
  // What a command does without --yes if it may not ask.
  enum class InScript : unsigned char { proceeds, needs_yes };

  explicit Confirmation(InScript in_script = InScript::proceeds) : in_script_(in_script) {}

  // Adds --yes to the command. This object must not move afterwards.
  void add_flag(CLI::App& command);

  // Returns false if require() would succeed at once. The caller can then skip the requests that
  // only describe the consequence.
  bool is_needed(ControlClient& broker) const;

  // Succeeds if the step may be taken. Otherwise the error is `refused`, which exits with status 1.
  // `consequence` is a clause such as "all 12 records of 'a' would be lost".
  Result<void> require(ControlClient& broker, const std::string& consequence) const;

 private:
  bool asks(ControlClient& broker) const;

  InScript in_script_;
  bool has_yes_ = false;
  mutable std::optional<bool> asks_;  // The result of may_ask(), once it was needed.
};

}  // namespace naru::tools
