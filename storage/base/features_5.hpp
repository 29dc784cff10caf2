// storage/base/features_5.hpp
//
// The features of format version 5, which is not released yet. Add a new feature here.
//
// Include this header only from .cpp files, so that a new feature compiles few files again.
#pragma once

#include "storage/base/feature.hpp"

namespace naru::feature {

// A store without a recorded behaviour has an earlier one.
inline constexpr Feature implies_behaviour_0_5{5, "behaviour 0.5 without a record"};
// Lanes leave a node only while a write is stalled, and return at once.
inline constexpr Feature disk_times{5, "reporting the speed of a disk to peers"};
// A row of a command has its MQTT sender, and a forwarded request carries it.
inline constexpr Feature published_commands{5, "sending a command by publishing"};
// The parameter `rate` of a forwarded drain, and the calls of /v1/internal/balance.
inline constexpr Feature paced_disconnects{5, "a drain with a rate, or balancing clients"};
// Definitions of mappings, and the hops of hops_of_mappings.hpp.
inline constexpr Feature mapped_commands{5, "a mapping"};
// An option in the definition of a sink.
inline constexpr Feature body_templates{5, "a sink with body_template"};
// Records of bans, and the route by which a node stores that of a flapping client.
inline constexpr Feature bans{5, "a ban"};
// The requests to /v1/internal/traces.
inline constexpr Feature client_traces{5, "tracing a client"};
// Records of rollouts and of firmware files, the row of a paused command, and their lane calls.
inline constexpr Feature rollouts{5, "firmware, or a campaign with stages"};
// A campaign's record can be up to 2,000 commands behind. Earlier formats allow 500.
inline constexpr Feature large_campaign_batches{5, "sending a campaign in large batches"};

}  // namespace naru::feature
