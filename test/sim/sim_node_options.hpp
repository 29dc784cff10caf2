// test/sim/sim_node_options.hpp
//
// What a simulated node is started with.
//
// Sans-IO values.
#pragma once

#include <cstdint>
#include <string>

#include "broker/replication/host/replication_host.hpp"
#include "broker/rules/rule.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/peer/cluster_clock.hpp"

namespace naru::test {

// A node's own clocks, beside the one of the simulation.
struct SimClock {
  Duration ahead{0};            // Of what counts since the machine's start. Not less than 0.
  std::int64_t drift = 0;       // Millionths.
  std::int64_t wall_ahead = 0;  // Milliseconds.
  Millis skipped{0};            // Store time and wall time have jumped over this much idle time.

  Instant local(Instant now) const {
    const std::int64_t passed = now.since_start.count();
    return {ahead + Duration{passed + passed / 1'000'000 * drift}};
  }
};

// What a machine keeps besides the store, from one run of its node to the next.
struct SimMachine {
  std::size_t tail_bytes = 0;  // Of the PackingStore of a single node.
  bool is_clock_synchronized = true;
  StoreMillis booted_at = 0;  // By SimNode::store_now(). A power loss resets it; a start sets it.
  Bytes boot_rows;            // Of the node's BootHistory.
  WallMillis refused_until = 0;       // The time of the file `refused`.
  std::uint64_t replaced_stores = 0;  // Each new store gets an id of its own.
};

struct SimNodeOptions {
  // If it is set, the node commits through the layers of its store, and stores its time, as
  // narud does. Its lanes then cannot survive a crash one by one, and have no followers.
  SimMachine* machine = nullptr;
  SimClock clock;
  broker::ShardSettings settings;  // node, incarnation, shard and shards are filled in.
  std::uint16_t shards = 2;
  bool encode_hops = false;
  bool is_restored = false;     // The disk is a backup.
  bool holds_commands = false;  // The file hold_commands exists.
  broker::RuleSet rules;
  // Lines of an ACL file, which a gateway needs. Ordinary topics stay open to every client.
  std::string acl;
  broker::ReplicationSettings replication;  // Its member number is filled in.
  broker::MemberNumber member = 0;          // Its number in a cluster, which then needs `file`.
  // If it is set, the node runs a ClusterClock and stores its leads there.
  broker::ClusterClock::Leads* leads = nullptr;
  struct SimClusterFile* file = nullptr;  // Has the directory of its cluster.
};

}  // namespace naru::test
