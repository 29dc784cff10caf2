// broker/session/leader/lane_shard.hpp
//
// LaneShard leads the lanes of one shard. Its parts (lane_parts.hpp) decide what records say (which
// sessions, which numbers, what a limit drops) and hand them to be committed; when they are, it
// applies them in order and tells fronts, routes and parts what follows.
//
// Sans-IO: hops, outcomes of commits, messages read back and time go in; ShardOutput comes out.
// Lives on one shard. Owned by ShardCore; settings, routes, publisher and output must outlive it.
// Bounded by: units on their way to the disk, which the fronts' back-pressure bounds.
// Invariants: an acknowledged message is delivered, expires or is counted as dropped; no reply
// precedes the sync of the bytes that it depends on; a QoS 2 message is released once; a
// publisher's order is kept; only a client's newest connection gets messages; a will fires once or
// is cancelled.
#pragma once

#include <functional>

#include "broker/session/leader/lane_handover.hpp"
#include "broker/session/leader/record_set.hpp"

namespace naru::broker {

class LaneCommands;
class LaneGroups;
class LaneGuards;
class LaneOutboxes;
class LaneStreams;
class Publisher;
class RetainedIndex;
class Spool;

class LaneShard {
 public:
  LaneShard(const ShardSettings& settings, ShardRoutes& routes, Publisher& publisher,
            ShardOutput& output, ShardCounters& counters, RetainedWatch& watch);
  ~LaneShard();

  // ---- from fronts and from the leaders of other lanes, in order for each ----
  void on(hop::Attach& attach);
  void on(hop::Detach& detach);
  void on(hop::DetachAgain& again);
  void on(hop::Present& present);
  void on(hop::Resume& resume);
  void on(hop::Subscribe& subscribe);
  void on(hop::Unsubscribe& unsubscribe);
  void on(const hop::FiltersQuery& query);
  void on(hop::PublishTo& publish, LiveSink& live);
  void on(hop::RetainedFound& found);  // For a persistent session.
  void on(const hop::QueueAck& ack);
  void on(hop::Receive& receive);
  void on(const hop::Release& release, LiveSink& live);
  void on(hop::PublishLater& later);
  void on(const hop::OriginForget& forget);
  void on(const hop::OriginsForget& forget);
  void on(const hop::OriginsAsk& ask);
  void on(const hop::CommandOffer& offer);
  void on(const hop::CommandAcked& acked);
  void on(hop::CommandReply& reply);
  void on(hop::RetainedPut& message);
  void on(hop::RetainedStore& message);
  void on(hop::RetainedStored& message);
  void on(hop::RetainedCopy& message);
  void on(const hop::RetainedWalk& message);
  void on(hop::RetainedWalked& message);
  void on(hop::RetainedCleared& message);
  void on(hop::RetainedHeard& message);
  hop::RetainedFound find(const hop::RetainedQuery& query, std::size_t topics) const;
  void on(const hop::RouteFence& fence);
  LaneGroups& groups();
  void on(hop::GroupMember& member);
  void on(const hop::GroupAnswer& answer);
  void on(const hop::GroupTaken& taken);

  // ---- from the API; `request` comes back in ShardOutput::answered ----
  // Returns false if no command was created, for instance because its id is taken.
  bool submit(const NewCommand& command, std::uint64_t request);
  bool cancel(BytesView device, BytesView id, std::uint64_t request);  // False: it has ended.
  bool clear_retained(const std::vector<Bytes>& topics, std::uint64_t request);  // False: none.
  LaneStreams& streams();  // For consumers and sinks.
  RecordSet& records() { return records_; }
  const LaneGuards& guards();
  LaneCommands& commands();
  LaneOutboxes& outboxes();
  // Returns false, and fails the request, if this shard cannot change the key's lane now.
  bool decides(BytesView key, std::uint64_t request);
  // Completes the request when all that this shard has submitted so far is committed or has failed.
  void await_commits(BytesView key, std::uint64_t request);

  // Of a client that is away, as if its time were over. False: it has none, or is not away.
  bool end_session(BytesView client_id, std::uint64_t request);
  std::uint32_t session_expiry(BytesView client_id, const storage::SessionRow& row) const;

  // ---- from the edge ----
  void lose(MemberNumber node);  // It cannot be reached any more.
  void find(MemberNumber node,
            const ClusterView& before);  // It can be, for the first time or again.
  void leaders_changed(const ClusterView& before, LiveSink& live);
  // For the fleet, whose classes take the parts that they call.
  LaneContext& context() { return context_; }
  LaneParts& parts();
  LaneHandover& handover() { return handover_; }
  void reload();  // session_expiry_max_s has changed.
  void on_committed(const std::vector<storage::CommitOutcome>& outcomes, LiveSink& live);
  // In a replicated cluster, the edge takes these at the end of each turn.
  std::vector<LaneProposal> take_proposals() {
    return context_.units.replicated().take_proposals();
  }
  void on_replicated(const std::vector<LaneCommit>& commits, LiveSink& live);
  void on_fetched(const Fetched& fetched, LiveSink& live);
  void on_outbox_published(LaneId lane, std::uint64_t id, bool failed);
  // Once at the beginning of every turn; expiries are looked at every 50 ms.
  void on_time(Instant now, StoreMillis store_now, WallMillis wall);
  Instant next_sweep() const { return next_sweep_; }
  // Returns next_sweep(), or a later time while the lanes are idle: see ShardSettings::idle_sweep.
  Instant next_deadline() const;
  // Cursors and queues that this turn touched. True: publishes are left for the next.
  bool end_turn(LiveSink& live);
  // After the lanes were loaded: takes up what the last run left (wills, outboxes, expiries).
  void start(LiveSink& live);
  void date_streams(const std::function<StoreMillis(WallMillis)>& store_time);
  // From the next input on, what finds no room is refused as if its commit had failed.
  void set_room(DiskRoom room) { context_.room = room; }
  // Marks every stream so that the next start reads little; then nothing more is appended.
  void mark_streams();
  void save_sent();  // So that the next run knows it.
  // request: who is told when it is on disk; 0: nobody.
  void put_meta(BytesView key, BytesView value, std::uint64_t request = 0);
  void write_meta(const storage::Batch& rows, std::uint64_t request);
  void load(const Arrived& arrived);
  void load_retained(BytesView topic, std::uint64_t version, storage::MessageRef message);

  const PresenceSet& present_in(LaneId lane) const;
  const Presence* present(BytesView client_id) const;
  const RetainedIndex& retained() const;
  // Which part of the journal this shard has done with: everything below `needed`. What will be
  // committed from now on has numbers above `committed`.
  struct JournalNeed {
    std::uint64_t needed = 0;
    std::uint64_t committed = 0;
  };
  JournalNeed journal_need() const;
  bool waits_for_time() const;  // Something stored may expire or come due. Looks at all of it.

  LaneState& lane(LaneId id) { return *context_.lanes[id]; }
  bool leads(LaneId id) const { return context_.lanes[id] != nullptr; }
  template <class Visitor>
  void each_lane(Visitor&& visit) {
    context_.each_lane(visit);
  }
  bool idle() const { return context_.units.empty(); }
  bool is_saved() const { return idle() && !context_.units.failing(); }
  std::size_t pending_bytes() const { return context_.units.bytes(); }
  Spool& spool();
  std::uint64_t delayed() const;
  // Who listens to every committed record: a lane that is copied to another node, and tests.
  std::function<void(const storage::Record&)> on_applied;

 private:
  void settle_row(LaneState& lane, DeviceRowName name, bool has_failed);
  void apply(PendingUnit& pending, LiveSink& live);
  void fail(PendingUnit& pending);
  void fail(const PendingRecord& each);
  void follow(LaneState& lane, const storage::Record& record, LiveSink& live);
  void take_effects(LaneState& lane);
  void due(const Due& due);
  void retry_failed(Instant now);

  LaneContext context_;
  const std::unique_ptr<LaneParts> parts_;  // By pointer, so that users of this header see no part.
  RecordSet records_{context_};
  ShardRoutes& routes_;
  LaneHandover handover_{context_, *parts_, routes_};
  Effects effects_;
  Instant next_sweep_;
  StoreMillis swept_at_ = 0, committed_at_ = 0;  // The last sweep, and the last outcomes.
};

}  // namespace naru::broker
