// broker/session/leader/lane_queues.hpp
//
// LaneQueues moves messages through the queues of sessions: in (what a limit lets in, under which
// number), out to the fronts of those who are connected, and acknowledgements back, which the
// session's cursor makes durable.
//
// Sans-IO. Lives on one shard. Owned by LaneParts.
// Bounded by: the limits of each session; fetches by fetch_at_once and in_flight_bytes_max.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "broker/session/leader/lane_context.hpp"
#include "broker/session/leader/session_drops.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/session/state/arrived.hpp"
#include "storage/base/recent_map.hpp"

namespace naru::broker {

struct LaneParts;

class LaneQueues {
 public:
  LaneQueues(LaneContext& context, LaneParts& parts);

  void on(hop::PublishTo& publish, LiveSink& live);
  void on(hop::RetainedFound& found);
  void on(const hop::QueueAck& ack);
  // Messages that fetch() has asked for.
  void on_fetched(const Fetched& fetched);

  // Something of the session has changed: end_turn() sends what there is and commits its cursor.
  void touch(LaneState& lane, Session& session);
  void end_turn();
  // Asks for what the window can take from `number` on, unless it was read a moment ago.
  void fetch(LaneState& lane, Session& session, std::uint64_t number);
  // So that other sessions need not read it from the disk.
  void remember(std::uint64_t journal_number, const storage::MessageRef& message);

  // Its connection ends with this unit, and what was sent on it is not to be forgotten: a QoS 2
  // message that the client may know never expires, and is sent again with DUP.
  void save_sent(LaneState& lane, Session& session, UnitDraft& unit);
  bool save_sent(LaneState& lane);  // Of all its sessions. False: it is on disk already.
  // For a clean stop: saves what was sent to every session, and sends nothing afterwards.
  void stop_sending();
  // Adds the present cursor to the unit, even if another one is being committed.
  void save_cursor(LaneState& lane, Session& session, UnitDraft& unit);
  void cursor_committed(LaneState& lane, const storage::CursorPut& record);
  // It was not written: tried again by retry().
  void cursor_failed(LaneState& lane, SessionNumber number);
  void retry();
  // Call after LaneState::rewind(): deferred messages may have waited for the failed entries.
  void on_rewound(LaneState& lane);
  void load(const Arrived& arrived) { note_arrival(arrived.origin, arrived.lane); }
  // Reports a dropped message to the client's traces, and counts it for its session.
  void note_drop(const Session& session, DropCause cause, BytesView topic);
  SessionDrops& drops(LaneId lane) const { return drops_[lane]; }
  // Returns the part of dropped_queue_full that is known not to concern a bridge.
  std::uint64_t dropped_for_clients() const { return dropped_for_clients_; }

 private:
  void note_arrival(const storage::Origin& origin, LaneId lane) {
    arrived_.put({origin, context_.arrival_scope(lane)}) = true;
  }
  bool is_repeated(LaneState& lane, const hop::PublishTo& publish);
  bool over_limit(const Session& session, const storage::MessageView& view) const;
  void count_overflow(const Session& session, BytesView topic);  // Empty if it is unknown.
  void drop_oldest(LaneState& lane, Session& session);
  // Queues notices for the bridges that a limit keeps the message from. `unit` will follow them.
  void notify_full_bridges(const hop::PublishTo& publish, UnitDraft& unit);
  bool enqueue_one(LaneState& lane, const Delivery& delivery, const storage::MessageView& view,
                   std::vector<storage::Reference>& references);
  // `references` is null if nothing may be queued now.
  void deliver_qos0(LaneState& lane, const Carried& message, const Delivery& delivery,
                    std::vector<storage::Reference>* references);
  void enqueue_lent(LaneState& lane, const Delivery& delivery, const storage::MessageView& view,
                    std::vector<storage::Reference>& references);
  void go_on(Session& session, hop::RetainedRest rest, bool live, std::optional<UnitDraft>& last);
  void deliver_now(Session& session, const Carried& message, const Delivery& delivery);
  // Sends the deferred QoS 0 messages whose turn has come, and the oldest of too many.
  void send_deferred(Session& session);
  void on_pubrec(LaneState& lane, Session& session, std::uint64_t number);
  void send_releases(Session& session);
  void pump(LaneState& lane, Session& session);
  bool send_waiting(LaneState& lane, Session& session, std::uint64_t number);
  void commit_cursor(LaneState& lane, Session& session);

  LaneContext& context_;
  LaneParts& parts_;
  std::vector<std::pair<LaneId, SessionNumber>> touched_;
  std::vector<std::pair<std::uint64_t, storage::MessageRef>> recent_;  // Read back lately.
  std::vector<std::pair<LaneId, SessionNumber>> failed_cursors_;
  // It comes again where that node could not hear that it is on disk, and then only to the lanes
  // that lack it. Of this run Publisher knows.
  RecentMap<std::pair<storage::Origin, std::uint64_t>, bool> arrived_{32'768};
  std::uint64_t dropped_for_clients_ = 0;
  bool has_stopped_ = false;  // Set by stop_sending(), and never cleared.
  LaneLocal<SessionDrops> drops_{context_.leading};
};

}  // namespace naru::broker
