// broker/session/state/lane_state.hpp
//
// LaneState is everything durable one lane knows: clients and their sessions, messages the broker
// owes, commands and streams. apply() is its only writer: the same records in the same order
// give the same state on every node and after every restart.
//
// Sans-IO: no socket, clock, thread, log, matching or configuration.
// Lives on:   the shard that owns the lane; not thread-safe.
// Owned by:   LaneContext, by pointer. Effects name sessions by number, never by pointer.
// Bounded by: the limits the leader enforces at append.
#pragma once

#include <optional>
#include <set>

#include "broker/session/command/ledger.hpp"
#include "broker/session/state/device_table.hpp"
#include "broker/session/state/record_table.hpp"
#include "broker/session/state/session.hpp"
#include "broker/stream/stream_lane.hpp"
#include "cluster/lanes/lane_log.hpp"

namespace naru::broker {

struct OriginLess {
  bool operator()(const storage::Origin& a, const storage::Origin& b) const;
};

storage::Origin origin_of(const storage::OriginForgotten& record);

// A step that was taken under an origin: into queues (no stream), or by a rule into a stream.
struct Seen {
  storage::Origin origin;
  Bytes stream, rule;
  // Not part of its name:
  std::uint64_t offset = 0;  // Where it lies in the stream.
  LaneId owed_by = 0;
  bool operator<(const Seen& other) const;
};

// Whose record it is. Known of those that may come again.
Bytes rule_of(const storage::StreamRow& row);

// Returns the lower of two journal numbers, where 0 stands for none.
inline std::uint64_t older_entry(std::uint64_t a, std::uint64_t b) {
  return a == 0 || (b != 0 && b < a) ? b : a;
}

// What applying a record asks of the shard.
struct Effects {
  struct RouteChange {
    bool add = true;
    Bytes filter;
    Route route;
  };
  std::vector<RouteChange> routes;
  std::vector<SessionNumber> sendable, ended;  // Something new waits in their queues; gone.
  // What groups had lent to those that are gone. A QoS 2 message that its client may know is done:
  // nobody else may have it (MQTT-4.8.2-5).
  std::vector<hop::GroupAnswer> returned;
  std::vector<GroupPlace> forfeited;
  // PUBRECs that waited for the cursor of a group that has ended: nobody else can get those now.
  std::vector<hop::GroupAnswer> received;
  std::size_t dropped_with_groups = 0;  // Messages that were queued in groups that have ended.
  void clear() {
    routes.clear();
    sendable.clear();
    ended.clear();
    returned.clear();
    forfeited.clear();
    received.clear();
    dropped_with_groups = 0;
  }
};

// An envelope of a key on its way into a stream, part after part.
struct Pace {
  std::optional<storage::PaceRow> applied;   // As it is on disk.
  std::optional<storage::PaceRow> reserved;  // With what is under way there.
};

struct SessionTally {
  std::uint64_t sessions = 0, connected = 0;
  std::uint64_t messages = 0, bytes = 0, in_flight = 0;  // In queues.
  std::uint64_t longest = 0;                             // Messages in the longest queue.
  std::uint64_t visited = 0;                             // Queues, as a measure of the work.
};

class LaneState {
 public:
  // Long queues, ended commands and the dates of streams use `page_store`, if that is given.
  explicit LaneState(LaneId lane = 0, storage::PageStore* page_store = nullptr)
      : lane_(lane), page_store_(page_store), ledger_(page_store), devices_(page_store) {}

  // Applies a committed record; journal_number is of the entry that holds its message, 0 if
  // none. A record that was applied before changes nothing. REQUIRES: index order.
  void apply(const storage::Record& record, std::uint64_t journal_number,
             const storage::MessageRef& message, Effects& effects);

  LaneId lane() const { return lane_; }
  storage::PageStore* page_store() const { return page_store_; }
  cluster::LaneLog& log() { return log_; }
  const cluster::LaneLog& log() const { return log_; }

  Client* find_client(BytesView client_id);
  Session* find_session(SessionNumber number);
  Outbox* find_outbox(std::uint64_t id);
  const Outbox* find_outbox(std::uint64_t id) const;
  bool has_seen(const Seen& step) const { return seen_.contains(step); }
  const std::set<Seen>& seen() const { return seen_; }
  StreamLane& stream(BytesView name);
  std::uint64_t markable(BytesView stream) const;  // The last offset a mark may stand for.
  // New stream records get offsets and sequences above this; 0 if the log has never gone back.
  std::uint64_t offset_floor() const { return offset_floor_; }
  // Returns when the lane last continued after its log had gone back. Returns nothing if it never
  // did, or if that time is ahead of `now` and so comes from a wrong clock.
  std::optional<WallMillis> loss(WallMillis now) const;
  // Returns true if the lane has skipped the offsets that a loss at this time may have used.
  bool has_skipped_loss(WallMillis lost_at) const;
  // For a lane whose log may have gone back: raises the floor and skips every stream to it. Returns
  // the records that store the gaps.
  std::vector<storage::ConsumerPut> skip_lost_offsets(WallMillis now);
  const Bytes* consumer(BytesView stream, BytesView consumer) const;

  // Leader: sets the connection of a session; 0 for none.
  void connect(Session& session, ConnectionId connection);
  // Visits only the sessions that have got a message since a call found their queue empty.
  void count_sessions(SessionTally& tally) const;

  auto clients() const { return devices_.clients(); }
  std::size_t client_count() const { return devices_.client_count(); }
  boost::unordered_flat_map<std::uint64_t, Outbox>& outboxes() { return outboxes_; }
  const boost::unordered_flat_map<std::uint64_t, Outbox>& outboxes() const { return outboxes_; }
  Ledger& ledger() { return ledger_; }
  const Ledger& ledger() const { return ledger_; }
  const TextMap<StreamLane>& streams() const { return streams_; }
  TextMap<StreamLane>& streams() { return streams_; }
  const TextMap<Bytes>& consumers() const { return consumers_; }
  const DeviceTable& devices() const { return devices_; }
  DeviceTable& devices() { return devices_; }
  const RecordTable& records() const { return records_; }
  TextMap<Pace>& paces() { return paces_; }  // By name_in().

  // Returns the oldest journal entry that a queue or an outbox needs, or 0.
  std::uint64_t oldest_journal_number() const;
  // Returns a copy of the durable state, for a new leader to start from.
  std::unique_ptr<LaneState> copy() const;

  // Everything a failed commit had reserved is given back.
  void rewind();
  // The durable state in a canonical form, equal exactly when the states are.
  Bytes digest() const;

  // For a start from the store (broker/session/state/recovery.hpp); not through apply() because
  // rows are outcomes, not records.
  void load_client(Bytes client_id, storage::SessionRow row);
  void load_outbox(std::uint64_t id, const storage::OutboxRow& row, std::uint64_t journal_number);
  void release_outbox(std::uint64_t id);
  void load_seen(Seen step) { seen_.insert(std::move(step)); }
  void load_consumer(BytesView stream, BytesView consumer, BytesView cursor);
  void load_device_row(const storage::DevicePut& row);
  void load_pace(BytesView stream, BytesView key, storage::PaceRow row);

 private:
  struct Applier;

  void end_session(Client& client, Effects& effects);
  void free_packet_id(std::uint64_t id, const storage::OutboxRow& row);

  LaneId lane_ = 0;
  storage::PageStore* page_store_ = nullptr;
  cluster::LaneLog log_;
  boost::unordered_flat_map<SessionNumber, Session*> sessions_;
  std::size_t groups_ = 0, connected_ = 0;                   // Among sessions_.
  mutable boost::unordered_flat_set<SessionNumber> queued_;  // Any other has an empty queue.
  boost::unordered_flat_map<std::uint64_t, Outbox> outboxes_;
  std::set<Seen> seen_;
  Ledger ledger_;
  TextMap<StreamLane> streams_;
  TextMap<Bytes> consumers_;  // stream, zero, consumer -> cursor
  DeviceTable devices_;
  RecordTable records_;
  TextMap<Pace> paces_;
  std::uint64_t offset_floor_ = 0;
};

}  // namespace naru::broker
