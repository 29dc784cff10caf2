// tools/naru/manage/sender_commands.hpp
//
// Lists and cancels the commands of one sender in the whole fleet, for `naru cmd` and `naru token`.
//
// Calls the API. Used on the one thread of naru.
#pragma once

#include <string>

#include "tools/naru/cli/api_command.hpp"

namespace CLI {
class Option;
}

namespace naru::tools {

struct SenderOptions {
  std::string sender, token_id;
};
// Adds --sender and --token-id, and returns --sender.
CLI::Option* add_sender_options(CLI::App& command, SenderOptions& options);

Outcome list_by_sender(ControlClient& broker, const SenderOptions& options, bool is_open_only,
                       bool json);
void warn_if_unknown_sender(ControlClient& broker, const SenderOptions& options);
// Returns the broker's response, which cancelled_text() describes.
Result<Json> cancel_by_sender(ControlClient& broker, const SenderOptions& options);
std::string cancelled_text(const Json& answer);

}  // namespace naru::tools
