// tools/naru/cli/confirmation.hpp
//
// Confirmation stands before a step that cannot be undone, such as deleting records. If a person
// has typed the command, it states the consequence and asks. `--yes` answers in advance.
//
// Edge: reads standard input and /proc, and writes to stderr. Lives on the one thread of naru.
// Owned by: the options of a command.
#pragma once

#include <string>

#include "storage/base/result.hpp"

namespace CLI {
class App;
}

namespace naru::tools {

class ControlClient;

// Returns true if a person has typed this command at a prompt.
bool is_typed_on_terminal();

class Confirmation {
 public:
  // What a command does without --yes if it may not ask.
  enum class InScript : unsigned char { proceeds, needs_yes };

  explicit Confirmation(InScript in_script = InScript::proceeds) : in_script_(in_script) {}

  // Adds --yes to the command. This object must not move afterwards.
  void add_flag(CLI::App& command);

  // Returns false if require() would succeed at once. The caller can then skip the requests that
  // only describe the consequence.
  bool is_needed() const;

  // Succeeds if the step may be taken. Otherwise the error is `refused`, which exits with status 1.
  // `consequence` is a clause such as "all 12 records of 'a' would be lost".
  Result<void> require(const ControlClient& broker, const std::string& consequence) const;

 private:
  InScript in_script_;
  bool has_yes_ = false;
};

}  // namespace naru::tools
