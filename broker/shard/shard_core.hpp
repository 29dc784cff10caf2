// broker/shard/shard_core.hpp
//
// ShardCore is one shard without its thread: a front, the lanes it leads, and the local hops
// between them. The server gives it sockets, a committer and a clock; the simulator gives it its
// own.
//
// Sans-IO. One turn: begin_turn(), any inputs, end_turn(), then the edge empties output().
// Lives on:   one thread; not thread-safe.
// Owned by:   broker/shard/loop/shard.hpp or the simulator. Routes and gate must outlive it.
// Bounded by: Pressure, which makes the front stop reading those who add to it.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "broker/session/context/fences.hpp"
#include "broker/session/context/pressure.hpp"
#include "broker/session/front/broker_topics.hpp"
#include "broker/session/front/retained_asker.hpp"
#include "broker/session/leader/lane_shard.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker {

class Front;
class Gate;
class LaneFirmware;
class LaneFleet;
class LaneShadows;
struct ShardFleet;

class ShardCore {
 public:
  ShardCore(ShardSettings settings, RouteTable& routes, const Gate& gate, const RuleSet& rules,
            Rng rng);
  ~ShardCore();

  // What the disk has room for; low_memory: nothing new is taken on, and clients are read slowly.
  void set_room(DiskRoom room, bool low_memory = false);
  // Of all shards, this one too; it counts from the next end_turn() on.
  void set_pressure(Pressure of_node) { node_pressure_ = of_node; }
  Pressure pressure() const { return node_pressure_; }
  bool is_disk_behind() const { return is_disk_behind_; }  // What this one adds to that.
  void begin_turn(Instant now, StoreMillis store_now, WallMillis wall);
  void on_hop(Hop& hop) { dispatch(hop); }
  // Of another node: one that is not for this shard is thrown away.
  void on_far_hop(Hop& hop, MemberNumber sender);
  void on_committed(const std::vector<storage::CommitOutcome>& outcomes);
  void on_replicated(const std::vector<LaneCommit>& commits) {
    lanes_.on_replicated(commits, live_);
  }
  void on_fetched(const Fetched& fetched) { lanes_.on_fetched(fetched, live_); }
  // Delivers the local hops until none is left, then lets queues and cursors follow. True: that
  // took more than `rounds`, or the turn had no time for some work: another is to follow soon.
  bool end_turn(unsigned rounds = ~0u);
  // What the last run left behind, once the lanes are loaded.
  void start() { lanes_.start(live_); }

  Instant next_deadline() const;
  ShardOutput& output() { return output_; }
  // Each leaves out the telemetry that waits for the beat. Call them in this order.
  std::vector<LaneProposal> take_proposals();
  std::map<Place, HopBatches::Batch> take_remote_hops();
  Front& front() { return *front_; }
  LaneShard& lanes() { return lanes_; }
  LaneFleet& fleet();
  LaneFirmware& firmware();
  TelemetryBeat& beat();
  LaneShadows& shadows();
  const ShardCounters& counters() const { return counters_; }
  Publisher& publisher() { return *publisher_; }
  const ShardSettings& settings() const { return settings_; }
  // What the broker says of itself, to whom it concerns now and later. On shard 0.
  void tell(const std::vector<BrokerTopic>& news);
  // What stands between a socket and MQTT broke: its handshake, or later.
  TrafficCounters& traffic() { return counters_; }
  void count_failed_channel(bool was_open) {
    ++(was_open ? counters_.protocol_errors : counters_.failed_handshakes);
  }

  // Who can be reached and who leads which lane, from now on. Between two turns. Whatever was under
  // way to a node that cannot be reached is lost, also where it can be again.
  void set_cluster(ClusterView view);
  // Returns 0 unless this shard can answer a read of the lane. If two calls return the same other
  // number, the lane was here all the time between them.
  std::uint32_t tenure(LaneId lane) const;
  // Lanes that were closed stay here.
  void reopen(const std::vector<LaneId>& lanes);

  // Takes over those limits that a reload may change, and asks the gate anew about everybody.
  void reload(const ShardSettings& settings);
  // Takes over only the streams, alerts, trips and zones, and visits no connection.
  void use_definitions(const ShardSettings& settings);
  // Ignores a snapshot that is older than the one in use.
  void use_rules(const RuleSnapshot& rules);

  // For publishes that others than clients make here.
  LiveSink& live() { return live_; }

  // Under `front_hop encode` every local hop goes through bytes. Set before the first turn.
  bool encode_hops = false;

 private:
  // Publishes are done for fronts and for outboxes.
  class Live final : public LiveSink {
   public:
    explicit Live(ShardCore& shard) : shard_(shard) {}
    void deliver(ConnectionId connection, const storage::MessageView& view,
                 storage::MessageRef& kept, std::uint8_t options,
                 const std::vector<std::uint32_t>& ids) override;
    void on_published(const Waiter& waiter, bool failed) override;

   private:
    ShardCore& shard_;
  };

  // Over retained topics: its next step is taken in a later turn.
  struct Walk {
    hop::RetainedQuery query;
    Place asker;
  };

  struct To;  // Gives each kind of hop to its part.

  void dispatch(Hop& hop);
  void let_in();  // What waited for closed lanes, ahead of what comes now.
  void on(hop::RetainedQuery& query);
  void answer(const hop::RetainedQuery& query, Place asker);
  void on(hop::RoutesAdded& added);
  void on(hop::LentQuery& query);
  void on(hop::Forward& forward);
  void on(hop::StreamAppend& append);
  void on(const hop::Enqueue& enqueue);
  void on(hop::PublishTo& publish);
  void pass(std::uint64_t ticket);  // Of fences_.
  void on(hop::RetainedFound& found);

  ShardSettings settings_;
  ShardRoutes routes_;
  ShardCounters counters_;
  ShardOutput output_;
  RetainedWatch watch_;
  // The large parts are held by pointer, so that a change to one does not recompile every user.
  const std::unique_ptr<Publisher> publisher_;
  Fences fences_{settings_, output_};
  std::map<std::uint64_t, hop::RoutesAdded> announced_;  // By ticket.
  RetainedAsker retained_{settings_, output_, watch_, fences_};
  LaneShard lanes_;
  const std::unique_ptr<ShardFleet> devices_;
  const std::unique_ptr<Front> front_;
  BrokerTopics broker_topics_;
  bool is_late_ = false;  // As ClusterView has it.
  bool is_disk_behind_ = false;
  Pressure node_pressure_ = 0;
  Instant look_at_ = Instant::never();
  Live live_{*this};
  std::vector<Hop> local_;
  std::deque<Walk> walks_;
  std::size_t walked_ = 0;  // Steps of this turn.
};

}  // namespace naru::broker
