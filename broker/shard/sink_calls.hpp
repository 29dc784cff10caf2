// broker/shard/sink_calls.hpp
//
// What a shard does for this node's sinks: it shows them its lanes, and stores their positions and
// their dead letters. A SinkHost gathers the answers of all shards.
//
// No IO. Called on the shard. A function with a `request` returns false if it has submitted
// nothing. Otherwise, the shard answers the request when the commit has ended.
#pragma once

#include "broker/shard/shard_core.hpp"
#include "broker/sink/sink_host.hpp"

namespace naru::broker {

struct SinkLook {
  std::vector<SinkLane> lanes;
  // Commit these before the sink gets the lanes, so that they cannot replace a later position.
  std::vector<SinkClaim> starts;
};
SinkLook look_at_sink_lanes(ShardCore& core, const SinkIdentity& sink, bool is_replicated);

// Both skip the lanes that this shard does not lead.
bool put_sink_offsets(ShardCore& core, const SinkIdentity& sink,
                      const std::vector<SinkPlace>& offsets, std::uint64_t request);
bool put_sink_claims(ShardCore& core, const SinkIdentity& sink,
                     const std::vector<SinkClaim>& claims, std::uint64_t request);

struct SinkLetter {
  LaneId lane = 0;
  storage::StreamRow row;
  std::uint64_t read_at = 0;  // As in SinkHost::bury().
};
// Makes the dead letter of a rejected record. Any thread.
SinkLetter make_sink_letter(const SinkIdentity& sink, const storage::StreamRow& row,
                            std::uint64_t read_at, const SinkCore::Bury& why);
// Returns `stored` if it has submitted the letter, whose commit can still fail.
SinkHost::Burial put_sink_letter(ShardCore& core, const SinkHost& host, const SinkLetter& letter,
                                 std::uint64_t request);

}  // namespace naru::broker
