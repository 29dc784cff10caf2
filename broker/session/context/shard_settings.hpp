// broker/session/context/shard_settings.hpp
//
// ShardSettings are what the configuration says to the cores of one shard.
//
// Sans-IO values. Made by broker/app/node/node.cpp (or the simulator), owned by ShardCore, which
// every core of the shard reads them from. Lives on the shard. Bounds and defaults:
// broker/config/config.cpp.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/mqtt/routing/filter_index.hpp"
#include "broker/rules/rule_snapshot.hpp"
#include "broker/session/context/client_limits.hpp"
#include "broker/session/context/cluster_view.hpp"
#include "broker/session/context/delivery_settings.hpp"
#include "broker/session/context/fleet_settings.hpp"
#include "broker/session/hop/hop_values.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/fault_switch.hpp"

namespace naru::storage {
class PageStore;
}

namespace naru::broker {

enum class PlantedFault : std::uint8_t;  // broker/session/context/planted_fault.hpp
inline constexpr std::uint32_t never_expires = 0xffffffff;  // Of a session, in seconds.

// Constant for the life of a shard, but for what ShardCore::reload() takes over.
struct ShardSettings : DeliverySettings {
  std::uint64_t node = 1;         // Of Origin.
  std::uint32_t incarnation = 1;  // Rises durably at each start; the term of every lane.
  bool was_stopped = false;       // The last run ended in order: what it had sent is on disk.
  std::uint16_t shard = 0;
  std::uint16_t shards = 1;
  std::uint16_t max_inflight = 20;       // Messages in flight to one client.
  std::uint16_t receive_maximum = 1024;  // QoS > 0 publishes a client may have open with us.
  std::uint16_t topic_aliases_in = 10;   // Topics a client may number, on one connection.
  std::uint16_t topic_aliases_out = 10;  // Topics we number for a client that takes that.
  std::uint32_t max_packet_size = 2u << 20;
  std::uint32_t max_payload_size = 0;     // Of a client's publish or will; 0: no limit of its own.
  std::uint64_t max_queued_messages = 0;  // A session; 0: only the disk limits.
  std::uint64_t max_queued_bytes = 0;
  std::uint64_t max_delayed_messages = 0;  // A client; 0: only the disk limits.
  std::uint64_t spool_bytes = 128u << 20;  // What waits for nodes that are away.
  bool drop_oldest = false;                // At those limits; else the newest.
  std::uint64_t max_waiting = 16u << 20;   // Bytes that wait for a connected clean session.
  std::uint64_t max_output = 4u << 20;     // Unsent bytes of a connection before QoS 0 is dropped.
  std::uint16_t retained_step = 256;       // Messages of one step (broker/session/retained_asker).
  std::uint32_t session_expiry_max_s = never_expires;
  std::uint16_t max_keep_alive_s = 65535;
  bool retain_available = true;
  bool connection_messages = false;  // Whether the log tells who comes in and goes.
  Bytes command_prefix = "vehicles";
  bool can_be_gateway() const { return !bridge_clients.empty() && cluster.member == 0; }
  std::vector<Bytes> bridge_clients;  // Client ids that belong to our own bridges.
  std::vector<Bytes> bridged_states;  // The filters under $state/ that those bridges bring in.
  std::vector<Bytes> bridged_sends;   // The filters under $commands/ that they forward outward.
  std::uint64_t loop_salt = 0;        // Distinguishes nodes that were cloned with their stores.
  Bytes response_information;         // For a client that asks; %c is its id. Empty: none.
  ClientLimits limits;
  bool low_memory = false;  // Nothing new is taken on (broker/app/store/memory_watch.hpp).
  // A cleared topic is known for so long at least: longer than anything that was said before can be
  // on its way from node to node.
  WallMillis clears_kept = 60'000;
  Duration will_grace{10'000'000};   // For clients that were connected when the node stopped.
  bool may_defer_writes = false;     // See CommitUnit::is_deferrable.
  Duration idle_sweep{0};            // If set, the time between sweeps while nothing is committed.
  TextMap<std::size_t> stream_keys;  // The most keys of a stream in one lane.
  storage::PageStore* page_store = nullptr;  // For long queues, ended commands and dates.
  RuleSnapshot rules;
  FleetSettings fleet;

  ClusterView cluster;

  FaultSwitch<PlantedFault> planted;  // In test builds.

  // Returns command_prefix, or an empty string if commands are off and their topics are free.
  BytesView reserved_prefix() const { return fleet.commands ? command_prefix : BytesView{}; }
  std::uint64_t loop_id() const { return node ^ loop_salt; }  // See mqtt/bridge_path.hpp.
  Place place() const { return place_of(cluster.member, shard); }
  // Of this node: where the lane is led if it is led here, and where its clients are connected.
  std::uint16_t shard_of_lane(LaneId lane) const {
    return static_cast<std::uint16_t>(lane % shards);
  }
  Place leader_of(LaneId lane) const {
    return cluster.leaders.empty() ? shard_of_lane(lane) : cluster.leaders[lane];
  }
  // Returns true if the lane's leader is on this node, or is sure to understand the feature.
  bool leader_supports(LaneId lane, Feature feature) const {
    return member_of(leader_of(lane)) == cluster.member || cluster.supports(feature);
  }
};

}  // namespace naru::broker
