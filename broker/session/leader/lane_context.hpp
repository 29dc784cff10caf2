// broker/session/leader/lane_context.hpp
//
// LaneContext is what all parts of a shard's lane leadership work with: the lanes themselves, the
// units on their way, what is due, the time, and what the disk has room for.
//
// Sans-IO data. Lives on one shard. Owned by LaneShard; settings, output and counters must outlive
// it. Bounded by what its members are bounded by.
#pragma once

#include <algorithm>
#include <bitset>
#include <memory>
#include <utility>
#include <vector>

#include "broker/session/context/retained_watch.hpp"
#include "broker/session/context/shard_counters.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/leader/device_hooks.hpp"
#include "broker/session/leader/lane_dues.hpp"
#include "broker/session/leader/lane_units.hpp"
#include "broker/session/leader/leader_state.hpp"
#include "broker/session/state/lane_state.hpp"

namespace naru::broker {

// MQTT's reason codes, as rows and hops hold them.
inline constexpr std::uint8_t node_stopped = 0x8b, taken_over = 0x8e, quota_exceeded = 0x97;
inline constexpr StoreMillis retry_after = 1'000;  // What found no room on the disk.

struct LaneContext {
  LaneContext(const ShardSettings& settings, ShardOutput& output, ShardCounters& counters,
              RetainedWatch& watch);

  LaneState& led(LaneId id);  // REQUIRES: this shard leads it.
  // An empty one, as a lane begins that nobody has led here.
  void begin_lane(LaneId id);
  cluster::LaneLog new_log(LaneId id) const;
  // Nothing new may be decided about a lane that goes elsewhere, or has gone.
  bool decides(LaneId id) const {
    return !closed.test(id) && settings.leader_of(id) == settings.place();
  }
  // Names the lane in notes about messages that may be resent. In a replicated cluster it includes
  // the term, since the next leader may lack what this one has noted.
  std::uint64_t arrival_scope(LaneId id) const {
    return id | (units.is_replicated() ? std::uint64_t{lanes[id]->log().term()} << 16 : 0);
  }

  template <class Visitor>
  void each_lane(Visitor&& visit) const {
    for (const auto& lane : lanes) {
      if (lane) visit(*lane);
    }
  }
  template <class Event, class... Arguments>
  void notify(Event event, Arguments&&... arguments) const {
    for (DeviceEvents* const each : device_events) (each->*event)(arguments...);
  }
  // Returns true if any transport answers true.
  template <class Question, class... Arguments>
  bool ask(Question question, Arguments&&... arguments) const {
    return std::ranges::any_of(
        deliveries, [&](CommandDelivery* each) { return (each->*question)(arguments...); });
  }
  void to_front(ConnectionId connection, Hop hop) {
    output.hops[place_of(connection)].push_back(std::move(hop));
  }
  void to_leader_of(LaneId lane, Hop hop) {
    output.hops[settings.leader_of(lane)].push_back(std::move(hop));
  }
  void to_every_shard(const Hop& hop) {
    for (HopBatches::Batch& hops : output.hops.here()) hops.push_back(hop);
    settings.cluster.each_away([&](Place place) { output.hops[place].push_back(hop); });
  }

  const ShardSettings& settings;
  ShardOutput& output;
  ShardCounters& counters;
  RetainedWatch& retained_watch;
  std::vector<std::unique_ptr<LaneState>> lanes;  // By lane; empty where another shard leads.
  std::vector<std::uint32_t> terms;         // By lane, of the moves that brought them; empty: 1.
  std::bitset<cluster::lane_count> closed;  // On their way to another node.
  LeaderStates leading;
  LaneUnits units;
  LaneDues dues;
  std::vector<DeviceEvents*> device_events;
  std::vector<CommandDelivery*> deliveries;
  DiskRoom room;
  StoreMillis store_now = 0;
  WallMillis wall = 0;
};

}  // namespace naru::broker
