// tools/naru/manage/alert_commands.hpp
//
// `naru alert open`, `ack` and `try`, and `naru trip open` and `end`. Runs on the one thread of
// naru.
#pragma once

#include "tools/naru/cli/api_command.hpp"

namespace naru::tools {

struct AlertFlag {
  const char* key;
  const char* help;
};
// The options of an alert, which `set` and `try` share.
inline constexpr AlertFlag alert_flags[] = {
    {"when", "Condition on the device's state that raises the alert"},
    {"clear", "Condition that clears it (default: the negation of --when)"},
    {"for", "How long --when must hold, such as 30s"},
    {"silent", "Raise it for a device that has not reported for this long"},
    {"signal", "With --silent: count only the reports of this field"},
    {"tags", "Keys of the tags that each event carries, such as rental,plate"},
    {"each_feature", "With in_zone(): true raises it anew in each named feature"},
    {"match", "Pattern of device ids, such as 'van-*'"}};

// The cell of a trip's distance. A person sees "-" if that is unknown; a script gets the field.
std::string distance_cell(const Json& trip, std::string_view path);

void add_alert_operations(CLI::App& group, Invocation& invocation);
void add_trip_operations(CLI::App& group, Invocation& invocation);

}  // namespace naru::tools
