// broker/session/peer/far_hops.hpp
//
// What comes from another node is looked at before a shard acts on it: the other may have an older
// directory than this one, or another release.
//
// Sans-IO; pure. Any thread.
#pragma once

#include <bitset>

#include "broker/session/context/shard_settings.hpp"
#include "broker/session/hop/hop.hpp"

namespace naru::broker {

// Whether this shard leads the lanes that the hop is for, as all that acts on it takes for granted.
// coming: lanes that count as its own, too.
bool is_for_shard(const Hop& hop, const ShardSettings& settings,
                  const std::bitset<cluster::lane_count>& coming = {});

// Of one that is for this shard: whether it is for one of these lanes.
bool is_for_lane(const Hop& hop, const ShardSettings& settings,
                 const std::bitset<cluster::lane_count>& lanes);

// Returns true if the sender acts for a replicated lane that it no longer leads. Its successor
// dispatches or publishes the same messages, which would otherwise arrive twice.
bool is_from_deposed_leader(const Hop& hop, MemberNumber sender, const ClusterView& view);

// Whether it may bring a message that is to be stored.
bool adds_to_disk(const Hop& hop);

}  // namespace naru::broker
