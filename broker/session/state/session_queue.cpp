#include "broker/session/state/session_queue.hpp"

#include <algorithm>
#include <utility>

#include "storage/base/check.hpp"

namespace naru::broker {

void SessionQueue::enqueue(std::uint64_t number, Entry entry,
                           std::vector<std::uint32_t> subscription_ids, storage::PageStore* pages) {
  if (number <= last_) return;
  NARU_CHECK(number == last_ + 1);
  Backlog& open = backlog();
  if (!subscription_ids.empty()) {
    auto& lists = open.id_lists.edit();
    if (lists.empty()) lists.emplace_back();
    const auto same = std::ranges::find(lists, subscription_ids);
    entry.ids = static_cast<std::uint32_t>(same - lists.begin());
    if (same == lists.end()) lists.push_back(std::move(subscription_ids));
  }
  last_ = number;
  reserved_ = std::max(reserved_, last_);
  open.reserved_bytes -= std::min<std::uint64_t>(open.reserved_bytes, entry.size);
  if (reserved_ == last_) open.reserved_bytes = 0;
  open.bytes += entry.size;
  open.entries.push_back(std::move(entry), pages);
}

std::uint64_t SessionQueue::skip_to(std::uint64_t number) {
  if (last_ + 1 >= number) return 0;
  std::uint64_t missing = 0;
  Backlog& open = backlog();
  for (; last_ + 1 < number; ++missing) {
    Entry lost;
    lost.state = State::done;
    open.entries.push_back(lost, nullptr);
    ++last_;
    ++open.done_ahead;
  }
  reserved_ = std::max(reserved_, last_);
  open.moved_through = std::max(open.moved_through, last_);
  trim();
  return missing;
}

void SessionQueue::apply(const storage::CursorRow& cursor) {
  const bool was_dirty = dirty_;
  sent_through_ = std::max(sent_through_, cursor.sent_through);
  if (backlog_->entries.empty() && cursor.acked_through > acked_through_) {
    acked_through_ = cursor.acked_through;  // On a replica or at a start, before the entries.
    last_ = std::max(last_, acked_through_);
    reserved_ = std::max(reserved_, last_);
    if (backlog_.is_allocated()) backlog().next = acked_through_ + 1;
  }
  while (acked_through_ < cursor.acked_through) drop(acked_through_ + 1);
  for (const std::uint64_t number : cursor.done) {
    if (number <= last_) drop(number);
  }
  for (const std::uint64_t number : cursor.released) {
    if (number <= acked_through_ || number > last_) continue;
    Backlog& open = backlog();
    Entry& entry = at(number);
    if (entry.state == State::releasing) open.releasing.edit().push_back(number);
    if (entry.state != State::done) entry.state = State::released;
    entry.message.reset();
    open.moved_through = std::max(open.moved_through, number);
  }
  free_if_idle();      // A follower has no connection, so it never calls detach().
  dirty_ = was_dirty;  // What came from the disk need not go there.
}

std::size_t SessionQueue::stored() const {
  return static_cast<std::size_t>(last_ - acked_through_) - backlog_->done_ahead;
}

std::size_t SessionQueue::waiting() const {
  return stored() + static_cast<std::size_t>(reserved_ - last_);
}

void SessionQueue::attach(const WindowLimits& window) {
  Backlog& open = backlog();
  open.dropped_through = 0;
  window_ = window.messages;
  open.in_flight = InFlight{window};
  open.next = acked_through_ + 1;
  for (std::uint64_t number = open.next; number <= open.surely_sent_through; ++number) {
    if (state_of(number) == State::sent) at(number).state = State::waiting;
  }
}

void SessionQueue::detach() {
  Backlog& open = backlog();
  open.dropped_through = 0;
  window_ = 0;
  open.entries.drop_messages();
  if (open.releasing->empty()) open.releasing.reset();
  free_if_idle();
}

void SessionQueue::free_if_idle() {
  if (!attached() && reserved_ == last_ && backlog_->entries.empty() &&
      backlog_->releasing->empty())
    backlog_.reset();
}

std::uint64_t SessionQueue::next_to_send() const {
  const Backlog& open = *backlog_;
  if (!attached() || !open.in_flight.has_room() || in_flight_bytes() >= in_flight_bytes_max)
    return 0;
  std::uint64_t number = open.next;
  while (number <= last_ && state_of(number) == State::done) ++number;
  // An id is never given to two open entries: the entry waits until its id is free.
  if (number > last_ || number - acked_through_ > queue_packet_ids) return 0;
  return number;
}

bool SessionQueue::has_unsent_through(std::uint64_t number) const {
  // Backwards, because a queue limit leaves a long run of dropped entries at the front.
  const std::uint64_t next = std::max(backlog_->next, acked_through_ + 1);
  for (number = std::min(number, reserved_); number >= next; --number) {
    if (number > last_ || state_of(number) != State::done) return true;
  }
  return false;
}

SessionQueue::Entry& SessionQueue::at(std::uint64_t number) {
  return const_cast<Entry&>(std::as_const(*this).at(number));
}

bool SessionQueue::is_open(std::uint64_t number) const {
  return number > acked_through_ && number <= last_ && state_of(number) != State::done;
}

const SessionQueue::Entry& SessionQueue::at(std::uint64_t number) const {
  NARU_CHECK(number > acked_through_ && number <= last_);
  return backlog_->entries.at(static_cast<std::size_t>(number - acked_through_ - 1));
}

SessionQueue::State SessionQueue::state_of(std::uint64_t number) const {
  NARU_CHECK(number > acked_through_ && number <= last_);
  return backlog_->entries.state_at(static_cast<std::size_t>(number - acked_through_ - 1));
}

const std::vector<std::uint32_t>& SessionQueue::subscription_ids(const Entry& entry) const {
  static const std::vector<std::uint32_t> none;
  return entry.ids == 0 ? none : (*backlog_->id_lists)[entry.ids];
}

void SessionQueue::on_sent(std::uint64_t number) {
  Entry& entry = at(number);
  if (entry.state == State::waiting) entry.state = State::sent;
  entry.message.reset();
  Backlog& open = backlog();
  open.in_flight.add(entry.options & 3u, entry.size);
  open.next = number + 1;
  open.moved_through = std::max(open.moved_through, number);
  open.surely_sent_through = std::max(open.surely_sent_through, number);
  if (number <= sent_through_) return;
  sent_through_ = number;
  sent_dirty_ = true;
}

void SessionQueue::may_have_sent(std::uint16_t window) {
  for (std::uint64_t number = acked_through_ + 1; number <= last_ && window != 0; ++number) {
    if (state_of(number) != State::waiting) continue;
    --window;
    if (number <= sent_through_) continue;
    sent_through_ = number;
    sent_dirty_ = true;
  }
}

std::uint64_t SessionQueue::find(std::uint16_t packet_id) const {
  if (packet_id == 0 || packet_id > queue_packet_ids) return 0;
  const std::uint64_t base = acked_through_ + 1;
  const std::uint64_t wanted = packet_id - 1u;
  const std::uint64_t ahead =
      (wanted + queue_packet_ids - base % queue_packet_ids) % queue_packet_ids;
  const std::uint64_t number = base + ahead;
  return number < backlog_->next && number <= last_ ? number : 0;
}

bool SessionQueue::on_puback(std::uint64_t number) {
  Entry& entry = at(number);
  if (entry.state != State::sent || (entry.options & 3) != 1) return false;
  land(entry);
  finish(number);
  return true;
}

bool SessionQueue::on_pubrec(std::uint64_t number) {
  Entry& entry = at(number);
  if (entry.state == State::released) {  // The client asks again for the PUBREL.
    backlog().releasing.edit().push_back(number);
    return true;
  }
  if (entry.state == State::releasing) return true;
  if (entry.state != State::sent || (entry.options & 3) != 2) return false;
  entry.state = State::releasing;
  dirty_ = urgent_ = true;
  return true;
}

bool SessionQueue::on_pubcomp(std::uint64_t number) {
  if (at(number).state != State::released) return false;
  land(at(number));
  finish(number);
  return true;
}

void SessionQueue::drop(std::uint64_t number) {
  if (number <= acked_through_) return;
  Entry& entry = at(number);
  if (entry.state == State::done) return;
  if (entry.state != State::waiting && window_ != 0 && number < backlog().next) land(entry);
  finish(number);
}

std::uint64_t SessionQueue::find_oldest_waiting() {
  // Of a session nobody is attached to, what was sent may go too, or it would keep a place for all
  // that is dropped behind it. Not at QoS 2: the client may know it, and remembers its id.
  const bool away = window_ == 0;
  const auto may_go = [away](const Entry& entry) {
    return entry.state == State::waiting ||
           (away && entry.state == State::sent && (entry.options & 3) == 1);
  };
  Backlog& open = backlog();
  const std::uint64_t begin = std::max(away ? 0 : open.next, acked_through_ + 1);
  for (std::uint64_t number = std::max(begin, open.dropped_through + 1); number <= last_;
       ++number) {
    if (!may_go(at(number))) continue;
    open.dropped_through = number - 1;
    at(number).state = State::waiting;
    return number;
  }
  return 0;
}

std::uint64_t SessionQueue::drop_oldest_waiting() {
  const std::uint64_t number = find_oldest_waiting();
  drop(number);
  return number;
}

// It is no longer on its way.
void SessionQueue::land(const Entry& entry) {
  backlog().in_flight.remove(entry.options & 3u, entry.size);
}

void SessionQueue::finish(std::uint64_t number) {
  Entry& entry = at(number);
  entry.state = State::done;
  entry.message.reset();
  Backlog& open = backlog();
  open.bytes -= entry.size;
  ++open.done_ahead;
  dirty_ = true;
  open.moved_through = std::max(open.moved_through, number);
  trim();
}

void SessionQueue::trim() {
  Backlog& open = backlog();
  while (!open.entries.empty() && open.entries.state_at(0) == State::done) {
    open.entries.pop_front();
    ++acked_through_;
    --open.done_ahead;
  }
  if (open.next <= acked_through_) open.next = acked_through_ + 1;
  if (open.entries.empty() && open.id_lists.is_allocated()) open.id_lists.edit().clear();
}

storage::CursorRow SessionQueue::take_cursor() {
  dirty_ = urgent_ = false;
  return take_sent();
}

storage::CursorRow SessionQueue::take_sent() {
  sent_dirty_ = false;
  return cursor();
}

storage::CursorRow SessionQueue::cursor() const {
  storage::CursorRow cursor;
  cursor.acked_through = acked_through_;
  cursor.sent_through = sent_through_;
  const Backlog& open = *backlog_;
  // Not only up to `next`: after a reconnect that is back at the oldest, and what was said of
  // those behind it still holds.
  for (std::uint64_t number = acked_through_ + 1; number <= open.moved_through; ++number) {
    const State state = state_of(number);
    if (state == State::done) cursor.done.push_back(number);
    if (state == State::releasing || state == State::released) cursor.released.push_back(number);
  }
  return cursor;
}

std::vector<std::uint64_t> SessionQueue::take_released() {
  if (!backlog_->releasing.is_allocated()) return {};
  return std::exchange(backlog().releasing.edit(), {});
}

void SessionQueue::encode_durable(Bytes& out) const {
  Encoder encode{out};
  encode(acked_through_, last_);
  for (std::uint64_t number = acked_through_ + 1; number <= last_; ++number) {
    const Entry& entry = at(number);
    const bool done = entry.state == State::done;
    const bool released = entry.state == State::released || entry.state == State::releasing;
    encode(std::uint8_t(done), std::uint8_t(released), entry.options, subscription_ids(entry));
  }
}

}  // namespace naru::broker
