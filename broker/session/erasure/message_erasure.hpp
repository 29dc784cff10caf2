// broker/session/erasure/message_erasure.hpp
//
// Erases a device's stream records and retained messages, which can be in any lane.
//
// No IO. Used on one shard.
#pragma once

#include "broker/session/leader/lane_shard.hpp"

namespace naru::broker {

// Commits an erasure to each lane that the shard leads, and returns those lanes. `request` is
// completed unless there are none. `late` has the offsets for the device's own lane.
std::vector<LaneId> erase_stream_records(LaneShard& lanes, const storage::ErasureScope& scope,
                                         const std::vector<storage::ErasedStream>& late,
                                         std::uint64_t request);

// Returns the device's retained topics among a bounded number after `after`. Sets `after` for the
// next call, or clears it at the end.
std::vector<Bytes> find_erased_topics(const LaneShard& lanes, const storage::ErasureScope& scope,
                                      Bytes& after);

}  // namespace naru::broker
