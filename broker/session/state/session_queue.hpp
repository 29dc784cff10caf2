// broker/session/state/session_queue.hpp
//
// SessionQueue is the queue of one persistent session: what is stored for its client, what of it
// is on its way, and how far the client has got. It derives packet ids from queue numbers, so a
// number keeps its id over reconnects, restarts and changes of leader.
//
// Sans-IO: no socket, clock, thread, log. Messages that are not in memory are asked for.
// Lives on:   the shard that owns the lane; not thread-safe.
// Owned by:   the session, by value. Holds messages only of the first in_flight_bytes_max.
// Bounded by: what the lane lets in (count, bytes); its memory by QueueEntries; the window by
//             InFlight.
// Spec:       MQTT 5.0 sections 4.3, 4.4, 4.6, 4.9.
//
//   number   1 .. acked_through .. next_to_send .. last
//             done                 in flight        waiting
//
//   QoS 1   waiting --send--> sent --puback--> done
//   QoS 2   waiting --send--> sent --pubrec--> releasing --commit--> released --pubcomp--> done
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "broker/session/context/in_flight.hpp"
#include "broker/session/state/queue_entries.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/lazy.hpp"
#include "storage/tables/message.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

inline constexpr std::uint64_t queue_packet_ids = 32'767;  // Ids 1..32767 belong to queues.
// Of one session in flight; one message may always be, whatever its size.
inline constexpr std::uint64_t in_flight_bytes_max = 1u << 20;

class SessionQueue {
 public:
  using Entry = QueueEntry;
  using State = QueueEntry::State;

  static std::uint16_t packet_id_of(std::uint64_t number) {
    return static_cast<std::uint16_t>(1 + number % queue_packet_ids);
  }

  // ---- durable side, as records are applied ----
  // REQUIRES: numbers come without gaps. A number at or below what is known changes nothing.
  // A long queue keeps most of its entries in `pages`, if that is given.
  void enqueue(std::uint64_t number, Entry entry, std::vector<std::uint32_t> subscription_ids,
               storage::PageStore* pages = nullptr);
  // At a start: the numbers before `number` that are missing count as done. Says how many.
  std::uint64_t skip_to(std::uint64_t number);
  // Takes over a committed cursor. What it says is done stays done.
  void apply(const storage::CursorRow& cursor);

  // ---- leader's side ----
  std::uint64_t reserve(std::uint64_t size = 0) {
    backlog().reserved_bytes += size;
    return ++reserved_;
  }
  void rewind() {
    reserved_ = last_;
    if (backlog_.is_allocated()) backlog_.edit().reserved_bytes = 0;
    forget_drop_notices();
  }
  // Of a bridge's queue: by topic, the number of its last drop notice.
  using DropNotices = std::map<Bytes, std::uint64_t>;
  DropNotices& drop_notices() { return backlog().drop_notices.edit(); }
  void forget_drop_notices() {
    if (backlog_.is_allocated()) backlog_.edit().drop_notices.reset();
  }
  std::uint64_t last() const { return last_; }
  std::uint64_t acked_through() const { return acked_through_; }
  bool is_open(std::uint64_t number) const;  // It is there, and its client does not have it yet.
  std::size_t stored() const;                // Not done, in flight or not.
  std::size_t waiting() const;               // The same with what is being committed.
  bool has_backlog() const { return backlog_.is_allocated(); }
  std::size_t in_flight() const { return backlog_->in_flight.messages(); }
  std::uint64_t in_flight_bytes() const { return backlog_->in_flight.bytes(); }
  std::size_t size() const { return backlog_->entries.size(); }
  std::uint64_t bytes() const { return backlog_->bytes; }  // Of what is stored.
  std::uint64_t promised_bytes() const { return backlog_->bytes + backlog_->reserved_bytes; }
  // Of the oldest entry that is not done; 0 when there is none.
  std::uint64_t oldest_journal_number() const {
    return backlog_->entries.empty() ? 0 : backlog_->entries.at(0).journal_number;
  }

  // A connection begins: everything not done is to be sent again, oldest first.
  void attach(const WindowLimits& window);
  // Replaces the limits on QoS 2 and on bytes. REQUIRES: the same number of messages.
  void set_limits(const WindowLimits& window) { backlog().in_flight.set_limits(window); }
  void detach();
  // The client holds a delivery that is not in the queue. It takes a place in the window.
  void add_orphan() { backlog().in_flight.add(1, 0); }
  void finish_orphan() { backlog().in_flight.remove(1, 0); }
  bool attached() const { return window_ != 0; }

  // The next number to send, 0 when the window is full or nothing waits. Skips what is done.
  std::uint64_t next_to_send() const;
  // Returns true if an entry up to `number`, committed or not, is still to be sent.
  // REQUIRES: attached().
  bool has_unsent_through(std::uint64_t number) const;
  std::uint64_t reserved() const { return reserved_; }
  // QueueEntries::at() says how long the reference lasts.
  Entry& at(std::uint64_t number);
  const Entry& at(std::uint64_t number) const;
  const std::vector<std::uint32_t>& subscription_ids(const Entry& entry) const;
  // Perhaps, and for sure: after a crash that is not the same.
  bool sent_before(std::uint64_t number) const { return number <= sent_through_; }
  bool surely_sent(std::uint64_t number) const { return number <= backlog_->surely_sent_through; }
  void on_sent(std::uint64_t number);
  // After a crash: its client was connected, and may have all that one window holds.
  void may_have_sent(std::uint16_t window);

  // The number in flight with this packet id; 0 when there is none.
  std::uint64_t find(std::uint16_t packet_id) const;
  void note_ack(StoreMillis now) { backlog().in_flight.note_ack(now); }
  // Each returns false, and changes nothing, when the entry does not wait for it.
  bool on_puback(std::uint64_t number);
  bool on_pubrec(std::uint64_t number);  // Then commit the cursor, then send PUBREL.
  bool on_pubcomp(std::uint64_t number);
  void drop(std::uint64_t number);  // Expired, cancelled, too large or over a limit.
  // Returns the oldest entry that is not in flight, or 0. Its state is `waiting` afterwards.
  std::uint64_t find_oldest_waiting();
  std::uint64_t drop_oldest_waiting();  // Drops that entry too.

  // True when the cursor on disk is behind; urgent when a PUBREL waits for it.
  bool cursor_dirty() const { return dirty_; }
  bool cursor_urgent() const { return urgent_; }
  storage::CursorRow take_cursor();
  void cursor_failed() { dirty_ = sent_dirty_ = true; }
  // The same without taking: the next one is due as before. Only for what has been sent, which by
  // itself makes no cursor dirty.
  bool sent_dirty() const { return sent_dirty_; }
  storage::CursorRow take_sent();
  // After apply() of a cursor: the numbers whose PUBREL may go out now.
  std::vector<std::uint64_t> take_released();

  // What a replica knows too, in a canonical form: numbers, options, and what is done.
  void encode_durable(Bytes& out) const;

 private:
  // An offline session with an empty queue has none.
  struct Backlog {
    QueueEntries entries;  // The first has number acked_through_ + 1.
    std::uint64_t next = 1;
    std::uint64_t surely_sent_through = 0;
    std::uint64_t moved_through = 0;    // All that is done, sent or released is at or below it.
    std::uint64_t dropped_through = 0;  // Where find_oldest_waiting() goes on.
    std::uint64_t bytes = 0;
    std::uint64_t reserved_bytes = 0;  // About: a command's do not count.
    InFlight in_flight;
    std::size_t done_ahead = 0;  // Done entries above acked_through_.
    Lazy<std::vector<std::vector<std::uint32_t>>> id_lists;
    Lazy<std::vector<std::uint64_t>> releasing;
    Lazy<DropNotices> drop_notices;
  };

  Backlog& backlog() {
    if (!backlog_.is_allocated()) backlog_.edit().next = acked_through_ + 1;
    return backlog_.edit();
  }
  State state_of(std::uint64_t number) const;
  void free_if_idle();
  void finish(std::uint64_t number);
  void land(const Entry& entry);
  storage::CursorRow cursor() const;
  void trim();

  Lazy<Backlog> backlog_;
  std::uint64_t acked_through_ = 0;
  std::uint64_t last_ = 0;
  std::uint64_t reserved_ = 0;
  std::uint64_t sent_through_ = 0;
  std::uint16_t window_ = 0;  // 0: nobody is attached.
  bool dirty_ = false;
  bool urgent_ = false;
  bool sent_dirty_ = false;  // No cursor has been taken since more was sent than ever before.
};

}  // namespace naru::broker
