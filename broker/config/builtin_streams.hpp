// broker/config/builtin_streams.hpp
//
// The streams that the broker itself writes. One is defined if it has a section, if a sink reads
// it, or if there is an API listener.
//
// No IO. Any thread.
#pragma once

#include <array>

#include "broker/config/config.hpp"

namespace naru::broker {

inline constexpr std::string_view audit_events = "audit", presence_events = "presence";
inline constexpr std::string_view command_events = "commands";
inline constexpr std::array builtin_streams = {audit_events, presence_events, command_events};

// Returns `events`, with "naru-" before it if a rule of the operator writes to a stream of that
// name.
std::string builtin_stream_name(const Config& config, std::string_view events);
// Returns true if builtin_stream_name() can give this name, under any configuration.
bool can_be_builtin_stream(std::string_view name, std::string_view events);
// Returns builtin_stream_name(), or an empty string if the stream is not defined.
std::string defined_builtin_stream(const Config& config, std::string_view events);
void add_builtin_streams(Config& config);
// Adds the stream. If it has a section, sets only the options that the section does not name.
void add_builtin_stream(Config& config, std::string name, Millis retention);

}  // namespace naru::broker
