// broker/fleet/erasure/message_erasure.hpp
//
// Erases a device's stream records and retained messages, which can be in any lane.
//
// No IO. Used on one shard.
#pragma once

#include <map>

#include "broker/fleet/erasure/erasure_report.hpp"
#include "broker/session/leader/lane_shard.hpp"

namespace naru::broker {

// The records that an erasure names by offset: by lane, and by their owner_of_record().
using NamedRecords = std::map<LaneId, std::map<Bytes, std::vector<storage::ErasedStream>>>;

// Commits an erasure to each lane that the shard leads and `named` has an entry for, and returns
// those lanes. `request` is completed unless there are none.
std::vector<LaneId> erase_stream_records(LaneShard& lanes, const storage::ErasureScope& scope,
                                         const NamedRecords& named, std::uint64_t request);

// Returns the device's retained topics among a bounded number after `after`, and adds them to the
// report. Sets `after` for the next call, or clears it at the end.
std::vector<Bytes> find_erased_topics(LaneShard& lanes, const storage::ErasureScope& scope,
                                      Bytes& after, ErasureReport& report);

}  // namespace naru::broker
