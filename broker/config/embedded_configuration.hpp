// broker/config/embedded_configuration.hpp
//
// The configuration of a node that is started without a file. The demo adds a grant to it.
#pragma once

#include <string_view>

namespace naru::broker {

// What a node does that nobody configured: it listens to this machine alone and keeps telemetry.
inline constexpr std::string_view embedded_configuration = R"(
stream telemetry
retention 30d
follow_disk true

rule telemetry
from vehicles/+/telemetry
to telemetry
key ${topic[1]}

rule last-state
from vehicles/+/telemetry
to $state
key ${topic[1]}
)";

}  // namespace naru::broker
