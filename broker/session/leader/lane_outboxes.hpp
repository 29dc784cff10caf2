// broker/session/leader/lane_outboxes.hpp
//
// LaneOutboxes takes QoS 2 publishes of lasting sessions in, and publishes what the broker owes:
// those after their release, wills that have fired, delayed publishes that are due.
//
//   stored --PUBREL or due--> released --> publishing --all parts are on disk--> erased --> PUBCOMP
//                                ^             |
//                                +-- no room --+   tried again after a second, in order; those of
//                                                  its client behind it follow at once
//
// What is released goes out at once where the turn has time for it, and else by way of OwedQueue.
//
// Sans-IO. Lives on one shard. Owned by LaneParts.
// Bounded by: for each session Receive Maximum, and max_waiting bytes of what nobody stores;
// max_delayed_messages for each client, one will each.
#pragma once

#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>

#include "broker/session/leader/delayed_queue.hpp"
#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/owed_queue.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

struct LaneParts;

class LaneOutboxes {
 public:
  LaneOutboxes(LaneContext& context, LaneParts& parts, Publisher& publisher)
      : context_(context), parts_(parts), publisher_(publisher) {
    context.leading.add_index([this](LaneId lane) {
      put_off_.forget(lane);
      delayed_.forget(lane);
    });
  }

  void on(hop::Receive& receive);
  void on(const hop::Release& release, LiveSink& live);
  void on(hop::PublishLater& later);
  // A message the broker is to publish, from when this unit is committed.
  void owe(LaneState& lane, storage::OutboxRow row, storage::MessageRef message, UnitDraft& unit);
  // Every part of what was published is on disk, or one has failed.
  void on_published(LaneId lane, std::uint64_t id, bool failed);
  void on_fetched(const Fetched& fetched, LiveSink& live);
  // It is time to try once more.
  void due(LaneId lane, BytesView name);
  // Publishes no longer wait for the cluster, so the failed ones are retried in this turn.
  void retry_now();
  // No outbox starts to publish before then. A backup copies the lanes at slightly different
  // moments, and must find each message in the lane that it leaves or in those that it enters.
  void pause_until(StoreMillis until) {
    paused_until_ = until;
    retry_now();
  }
  bool end_turn(LiveSink& live);  // True: some are put off, for want of time.
  bool has_put_off(LaneId lane) const { return put_off_.has_lane(lane); }
  void committed(LaneState& lane, const storage::Record& record, LiveSink& live);
  // A record of an outbox was not written. What its client waits for it does not get; it has to
  // come back and ask again.
  void failed(LaneState& lane, const PendingRecord& each);
  // Drops the client's publishes that wait for their time or for a PUBREL.
  // REQUIRES: the client has no connection.
  void drop_waiting(LaneState& lane, BytesView client_id);
  // What the last run left.
  void restart(LaneState& lane, LiveSink& live);
  // QoS 2 publishes that nobody stores, and whose PUBREL is still to come, become ones that are
  // stored. False: there are none.
  bool save_received(LaneState& lane);
  std::uint64_t delayed() const { return delayed_.size(); }  // Publishes that wait for their time.

 private:
  using OutboxName = std::pair<LaneId, std::uint64_t>;  // An id names one of its lane only.

  Session* receiver(LaneState& lane, SessionNumber number, ConnectionId connection,
                    std::uint16_t id);
  hop::ReceiveResult keep(Session& session, std::uint16_t id, const storage::MessageRef& message);
  void take_up(LaneState& lane, std::uint64_t id, Outbox& outbox, LiveSink& live);
  void publish_in_turn(BytesView client_id, Owed owed, LiveSink& live);
  void publish_put_off(LiveSink& live);
  void publish(const Owed& owed, LiveSink& live);
  void publish(LaneState& lane, const ReleasedLive& released, LiveSink& live);
  void publish(LaneState& lane, std::uint64_t id, Outbox& outbox, LiveSink& live);
  bool is_behind_failed(const LaneState& lane, std::uint64_t id, BytesView client_id) const;
  void erase(LaneState& lane, std::uint64_t id, Outbox& outbox);
  void again(LaneId lane, std::uint64_t id, Outbox& outbox);
  void wake_next(const LaneState& lane, std::uint64_t id, BytesView client_id);
  void complete(const LaneState& lane, std::uint64_t id);
  void fail_release(LaneState& lane, std::uint64_t id);
  // Of delayed publishes (lane_delayed.cpp).
  std::optional<Bytes> judged_as(LaneState& lane, BytesView client_id) const;
  void take_due();
  void publish_taken(LiveSink& live);
  void on_delayed_read(LaneState& lane, std::uint64_t id, Outbox& outbox);
  bool begin_delayed(LaneId lane, std::uint64_t id, Outbox& outbox);
  void erase_first(LaneState& lane, std::uint64_t id, Outbox& outbox);
  void ended(LaneState& lane, std::uint64_t id, LiveSink& live);
  void delayed_again(LaneId lane, std::uint64_t id, Outbox& outbox);

  LaneContext& context_;
  LaneParts& parts_;
  Publisher& publisher_;
  StoreMillis paused_until_ = 0;
  // The connection whose PUBREL waits for PUBCOMP. A client that reconnects asks again; before that
  // it is owed nothing.
  LaneLocal<std::map<std::uint64_t, std::pair<ConnectionId, std::uint16_t>>> completing_{
      context_.leading};
  // Found no room; will be published again.
  LaneLocal<std::set<std::uint64_t>> failed_{context_.leading};
  std::vector<OutboxName> retry_;  // In this turn.
  OwedQueue put_off_;              // Released beyond a turn's budget.
  DelayedQueue delayed_;
  // Until that is on disk.
  LaneLocal<std::map<std::uint64_t, EndingDelayed>> ending_{context_.leading};
};

}  // namespace naru::broker
