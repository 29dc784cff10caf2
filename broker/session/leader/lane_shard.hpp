// broker/session/leader/lane_shard.hpp
//
// LaneShard leads the lanes of one shard. Its parts (lane_parts.hpp) decide what records say (which
// sessions, which numbers, what a limit drops) and hand them to be committed; when they are, it
// applies them in order and tells fronts, routes and parts what follows.
//
// Sans-IO: hops, outcomes of commits, messages read back and time go in; ShardOutput comes out.
// Lives on one shard. Owned by ShardCore; settings, routes, publisher and output must outlive it.
// Bounded by: units on their way to the disk, which the fronts' back-pressure bounds.
// Invariants: I1, I2, I4, I5, I7, I10 of the cluster design, for a lane with one replica.
#pragma once

#include <functional>

#include "broker/session/leader/lane_handover.hpp"
#include "broker/session/leader/record_set.hpp"

namespace naru::broker {

class LaneShard {
 public:
  LaneShard(const ShardSettings& settings, ShardRoutes& routes, Publisher& publisher,
            ShardOutput& output, ShardCounters& counters, RetainedWatch& watch);

  // ---- from fronts and from the leaders of other lanes, in order for each ----
  void on(hop::Attach& attach) { parts_.clients.on(attach); }
  void on(hop::Detach& detach) { parts_.clients.on(detach); }
  void on(hop::DetachAgain& again) { parts_.clients.on(again); }
  void on(hop::Present& present) { parts_.clients.on(present); }
  void on(hop::Resume& resume) { parts_.clients.on(resume); }
  void on(hop::Subscribe& subscribe) { parts_.filters.on(subscribe); }
  void on(hop::Unsubscribe& unsubscribe) { parts_.filters.on(unsubscribe); }
  void on(const hop::FiltersQuery& query) { parts_.filters.on(query); }
  void on(hop::PublishTo& publish, LiveSink& live) { parts_.queues.on(publish, live); }
  void on(hop::RetainedFound& found) { parts_.queues.on(found); }  // For a lasting session.
  void on(const hop::QueueAck& ack) { parts_.queues.on(ack); }
  void on(hop::Receive& receive) { parts_.outboxes.on(receive); }
  void on(const hop::Release& release, LiveSink& live) { parts_.outboxes.on(release, live); }
  void on(hop::PublishLater& later) { parts_.outboxes.on(later); }
  void on(const hop::OriginForget& forget) { parts_.origins.forget({forget.origin}); }
  void on(const hop::OriginsForget& forget) { parts_.origins.forget(forget.origins); }
  void on(const hop::OriginsAsk& ask) { parts_.origins.on(ask); }
  void on(hop::StreamAppend& append) { parts_.streams.on(append); }
  void on(const hop::CommandOffer& offer) { parts_.commands.on(offer); }
  void on(const hop::CommandAcked& acked) { parts_.commands.on(acked); }
  void on(hop::CommandReply& reply) { parts_.commands.on(reply); }
  template <class Word>  // Of retained messages.
    requires requires(LaneRetained& retained, Word& word) { retained.on(word); }
  void on(Word& word) {
    parts_.retained.on(word);
  }
  hop::RetainedFound find(const hop::RetainedQuery& query, std::size_t topics) const {
    return parts_.retained.find(query, topics);
  }
  void on(const hop::RouteFence& fence) { parts_.retained.catch_up().pass(fence); }
  LaneGroups& groups() { return parts_.groups; }
  void on(hop::GroupMember& member) { parts_.groups.on(member); }
  void on(const hop::GroupAnswer& answer) { parts_.groups.on(answer); }
  void on(const hop::GroupTaken& taken) { parts_.groups.on(taken); }

  // ---- from the API; `request` comes back in ShardOutput::answered ----
  // Returns false if no command was created, for instance because its id is taken.
  bool submit(const NewCommand& command, std::uint64_t request) {
    return decides(command.device, request) && parts_.commands.submit(command, request);
  }
  Bytes check_room(const NewCommand& command) { return parts_.commands.check_room(command); }
  bool cancel(BytesView device, BytesView id, std::uint64_t request) {  // False: it has ended.
    return !decides(device, request) || parts_.commands.cancel(device, id, request);
  }
  bool clear_retained(const std::vector<Bytes>& topics, std::uint64_t request) {  // False: none.
    return parts_.retained.clear(topics, request);
  }
  LaneStreams& streams() { return parts_.streams; }  // For consumers and sinks.
  RecordSet& records() { return records_; }
  const LaneGuards& guards() { return parts_.commands.guards(); }
  LaneCommands& commands() { return parts_.commands; }
  LaneOutboxes& outboxes() { return parts_.outboxes; }
  // Returns false, and fails the request, if this shard cannot change the key's lane now.
  bool decides(BytesView key, std::uint64_t request);
  // Completes the request when all that this shard has submitted so far is committed or has failed.
  void await_commits(BytesView key, std::uint64_t request);

  // Of a client that is away, as if its time were over. False: it has none, or is not away.
  bool end_session(BytesView client_id, std::uint64_t request) {
    return !decides(client_id, request) || parts_.clients.end_session(client_id, request);
  }
  std::uint32_t session_expiry(BytesView client_id, const storage::SessionRow& row) const {
    return parts_.clients.expiry_of(client_id, row);
  }

  // ---- from the edge ----
  void lose(MemberNumber node);  // It cannot be reached any more.
  void find(MemberNumber node,
            const ClusterView& before);  // It can be, for the first time or again.
  void leaders_changed(const ClusterView& before, LiveSink& live);
  // For the fleet, whose classes take the parts that they call.
  LaneContext& context() { return context_; }
  LaneParts& parts() { return parts_; }
  LaneHandover& handover() { return handover_; }
  void reload() { parts_.clients.reload(); }  // session_expiry_max_s has changed.
  void on_committed(const std::vector<storage::CommitOutcome>& outcomes, LiveSink& live);
  // In a replicated cluster, the edge takes these at the end of each turn.
  std::vector<LaneProposal> take_proposals() {
    return context_.units.replicated().take_proposals();
  }
  void on_replicated(const std::vector<LaneCommit>& commits, LiveSink& live);
  void on_fetched(const Fetched& fetched, LiveSink& live);
  void on_outbox_published(LaneId lane, std::uint64_t id, bool failed) {
    parts_.outboxes.on_published(lane, id, failed);
  }
  // Once at the beginning of every turn; expiries are looked at every 50 ms.
  void on_time(Instant now, StoreMillis store_now, WallMillis wall);
  Instant next_deadline() const { return next_sweep_; }
  // Cursors and queues that this turn touched. True: publishes are left for the next.
  bool end_turn(LiveSink& live);
  // After the lanes were loaded: takes up what the last run left (wills, outboxes, expiries).
  void start(LiveSink& live);
  void date_streams(const std::function<StoreMillis(WallMillis)>& store_time);
  // From the next input on, what finds no room is refused as if its commit had failed.
  void set_room(DiskRoom room) { context_.room = room; }
  // Marks every stream so that the next start reads little; then nothing more is appended.
  void mark_streams() { parts_.streams.mark_all(); }
  void save_sent() { parts_.queues.stop_sending(); }  // So that the next run knows it.
  // request: who is told when it is on disk; 0: nobody.
  void put_meta(BytesView key, BytesView value, std::uint64_t request = 0);
  void load(const Arrived& arrived);
  void load_retained(BytesView topic, std::uint64_t version, storage::MessageRef message) {
    parts_.retained.load(topic, version, std::move(message));
  }

  const PresenceSet& present_in(LaneId lane) const { return parts_.clients.present_in(lane); }
  const Presence* present(BytesView client_id) const { return parts_.clients.find(client_id); }
  const RetainedIndex& retained() const { return parts_.retained.index(); }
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
  Spool& spool() { return parts_.spool; }
  std::uint64_t delayed() const { return parts_.outboxes.delayed(); }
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
  LaneParts parts_;
  RecordSet records_{context_};
  ShardRoutes& routes_;
  LaneHandover handover_{context_, parts_, routes_};
  Effects effects_;
  Instant next_sweep_;
};

}  // namespace naru::broker
