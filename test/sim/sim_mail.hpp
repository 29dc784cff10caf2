// test/sim/sim_mail.hpp
//
// SimMail is what a shard of a simulated node finds at the beginning of its next turn.
//
// Sans-IO values. Lives on one thread. Owned by SimNode. Bounded by what is under way.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "broker/shard/shard_core.hpp"

namespace naru::test {

using LinkId = std::uint64_t;
// Set in the id of a connection from the node's own bridge.
inline constexpr LinkId own_bridge_link = LinkId{1} << 63;

struct SimMail {
  std::vector<storage::CommitOutcome> outcomes;
  std::vector<broker::Hop> hops;
  // From the thread that speaks with other nodes: their hops, and views of the cluster, in order.
  std::vector<std::function<void(broker::ShardCore&)>> posted;
  std::vector<std::pair<LinkId, Bytes>> handed;
  std::vector<broker::Fetch> fetches;

  bool empty() const {
    return outcomes.empty() && hops.empty() && posted.empty() && handed.empty() && fetches.empty();
  }
};

}  // namespace naru::test
