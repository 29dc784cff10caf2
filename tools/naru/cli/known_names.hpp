// tools/naru/cli/known_names.hpp
//
// Asks the broker whether a name on the command line means anything, and warns on stderr if not.
// The command still runs. A failed request causes a warning only for a condition.
//
// Edge. Lives on the one thread of naru.
#pragma once

#include "tools/naru/cli/control_client.hpp"

namespace naru::tools {

// Both of these do nothing for an empty name.
void warn_if_unknown_device(ControlClient& broker, const std::string& device);
// `collection` is "alerts" or "trips".
void warn_if_undefined(ControlClient& broker, const std::string& collection,
                       const std::string& name);
// Warns of the fields, tags and excluded values of a condition that no device has. Returns true if
// it has warned. `subject` starts each warning. A fleet without devices causes none.
bool warn_of_unknown_names(ControlClient& broker, const std::string& subject,
                           const std::string& condition);
// Prints the known id that is nearest to an unknown one, if there is one.
void suggest_device(ControlClient& broker, const std::string& device);
// Returns a sentence about the client's last refused connection, or an empty string.
std::string describe_refusal(ControlClient& broker, const std::string& client_id);
// Warns of a topic filter that has a shell's wildcard.
void warn_of_asterisk(const std::string& filter);

}  // namespace naru::tools
