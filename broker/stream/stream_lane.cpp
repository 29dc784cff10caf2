#include "broker/stream/stream_lane.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

namespace {
constexpr WallMillis time_mark_every = 60'000;
// A mark dates records that came up to a minute of the wall clock before or after it.
constexpr StoreMillis mark_span = 2 * time_mark_every;
}  // namespace

StreamLane::Place StreamLane::reserve(BytesView key, std::uint64_t floor) {
  auto found = keys_.find(key);
  if (found == keys_.end()) found = keys_.emplace(Bytes{key}, Sequence{}).first;
  Sequence& sequence = found->second;
  if (sequence.reserved == 0) sequence.reserved = forgotten_sequence_;
  sequence.reserved = std::max(sequence.reserved, floor);
  return {++reserved_, ++sequence.reserved};
}

std::optional<OffsetGaps> StreamLane::reserve_gap(std::uint64_t floor) {
  if (reserved_ >= floor) return std::nullopt;
  OffsetGaps gaps = gaps_;
  gaps.add(std::exchange(reserved_, floor) + 1, floor + 1, first());
  return gaps;
}

void StreamLane::apply(OffsetGaps gaps) {
  gaps_ = std::move(gaps);
  reserved_ = std::max(reserved_, end() - 1);
}

void StreamLane::rewind() {
  reserved_first_ = 0;
  reserved_ = end() - 1;
  for (auto& [key, sequence] : keys_) sequence.reserved = sequence.applied;
  is_forgetting_ = false;
}

std::optional<storage::StreamMarked> StreamLane::forget_keys(BytesView stream, std::uint64_t most) {
  if (all_needed_ == first_) return std::nullopt;
  storage::StreamMarked forgetting = mark(stream, most);
  bool is_any = false;
  for (const auto& [key, sequence] : keys_) {
    if (!sequence.is_gone(first_)) continue;
    is_any = true;
    forgetting.forgotten_sequence = std::max(forgetting.forgotten_sequence, sequence.applied);
  }
  if (!is_any) {
    all_needed_ = first_;
    return std::nullopt;
  }
  std::erase_if(forgetting.keys, [&](const auto& each) { return each.last < first_; });
  forgetting.forgotten_before = first_;
  is_forgetting_ = true;
  return forgetting;
}

void StreamLane::apply(const storage::StreamAppended& record, WallMillis received_at) {
  const storage::StreamRow& row = record.row;
  apply({record.offset, row.sequence}, row.key, row.message ? row.message->size() : 0, received_at);
}

void StreamLane::apply(Place place, BytesView key, std::size_t message_bytes,
                       WallMillis received_at) {
  if (place.offset <= applied_) return;
  applied_ = place.offset;
  reserved_ = std::max(reserved_, end() - 1);
  auto found = keys_.find(key);
  if (found == keys_.end()) found = keys_.emplace(Bytes{key}, Sequence{}).first;
  Sequence& sequence = found->second;
  sequence.applied = std::max(sequence.applied, place.sequence);
  sequence.reserved = std::max(sequence.reserved, sequence.applied);
  sequence.last = place.offset;
  spans_.add(place.offset, key.size() + message_bytes, received_at);
  runs_.add(place.offset, received_at);
  if (times_.empty()) return times_.push_back({place.offset, received_at});
  const WallMillis last = times_.back().received_at;
  const WallMillis apart = received_at > last ? received_at - last : last - received_at;
  if (apart >= time_mark_every) times_.push_back({place.offset, received_at});
}

void StreamLane::apply(const storage::StreamTrimmed& trim) {
  first_ = std::max(first_, trim.first_offset);
  runs_.trim(first_);
  spans_.trim(first_);
  while (times_.size() > 1 && times_[1].offset <= first_) times_.pop_front();
}

void StreamLane::apply(const storage::StreamMarked& mark) {
  marked_ = std::max(marked_, mark.offset);
  first_ = std::max(first_, mark.first_offset);
  runs_.trim(first_);
  spans_.trim(first_);
  forgotten_sequence_ = std::max(forgotten_sequence_, mark.forgotten_sequence);
  if (mark.forgotten_before != 0) {
    erase_if(keys_, [&](const auto& key) { return key.second.is_gone(mark.forgotten_before); });
    is_forgetting_ = false;
  }
  if (mark.offset <= applied_) return;
  applied_ = mark.offset;
  reserved_ = std::max(reserved_, end() - 1);
  for (const storage::KeySequence& each : mark.keys) {
    Sequence& sequence = keys_[each.key];
    sequence.applied = std::max(sequence.applied, each.sequence);
    sequence.reserved = std::max(sequence.reserved, sequence.applied);
    sequence.last = std::max(sequence.last, each.last);
  }
}

void StreamLane::load_first(std::uint64_t offset, WallMillis received_at) {
  first_ = std::max(first_, offset);
  times_.push_back({offset, received_at});
}

void StreamLane::load_marked(std::uint64_t offset, WallMillis received_at) {
  unmarked_end_ = offset;
  runs_.add(offset, received_at);
  // The time mark dates all records before it, and the marked record can be a redriven one.
  for (const storage::TimeRun& run : runs_.closed())
    received_at = std::max(received_at, run.newest);
  if (times_.empty() || times_.back().offset < offset) times_.push_back({offset, received_at});
}

void StreamLane::assume_sizes(std::uint64_t bytes_each) {
  if (records() != 0) spans_.add_unread(first(), applied_ + 1, records() * bytes_each);
}

void StreamLane::date(std::uint64_t offset, StoreMillis appended_at) {
  spans_.date(offset, appended_at);
  for (auto mark = times_.rbegin(); mark != times_.rend() && mark->offset >= offset; ++mark) {
    if (mark->offset == offset) mark->appended_at = appended_at;
  }
}

void StreamLane::date_loaded(const std::function<StoreMillis(WallMillis)>& store_time) {
  StoreMillis previous = 0;  // No record was appended before its predecessor.
  for (TimeMark& mark : times_) {
    if (mark.appended_at == undated)
      mark.appended_at = std::max(previous, store_time(mark.received_at));
    previous = mark.appended_at;
  }
  spans_.date_by_receipt(store_time);
}

void StreamLane::on_read(const RecordSpan& span, const RecordSpans& found) {
  const bool is_unread = spans_.unread() != nullptr && spans_.unread()->end == span.end;
  if (!spans_.replace(span, found) || !is_unread) return;
  // A time mark dates all records before it, and the loaded marks came from two records.
  for (const RecordSpan& part : found.all()) {
    for (TimeMark& mark : times_) {
      if (mark.offset + 1 >= part.end || &mark == &times_.back())
        mark.appended_at = std::max(mark.appended_at, part.appended_at);
    }
  }
}

std::uint64_t StreamLane::trim_point(StoreMillis since) const {
  // A mark dates everything before the next mark: what precedes the last mark that is too old
  // is older still.
  std::uint64_t point = first_;
  for (std::size_t i = 1; i < times_.size() && times_[i].appended_at < since; ++i) {
    point = std::max(point, times_[i].offset);
  }
  if (times_.empty() || times_.back().appended_at == undated) return point;
  if (times_.back().appended_at + mark_span < since) point = end();
  return point;
}

WallMillis StreamLane::received_at(std::uint64_t offset) const {
  if (times_.empty()) return 0;
  const auto behind = std::ranges::upper_bound(times_, offset, {}, &TimeMark::offset);
  return behind == times_.begin() ? behind->received_at : std::prev(behind)->received_at;
}

std::uint64_t StreamLane::end_of(BytesView key) const {
  const auto found = keys_.find(key);
  if (found == keys_.end()) return 0;
  return found->second.last == 0 ? end() : std::min(found->second.last, end() - 1) + 1;
}

// The next mark does not bound a mark's records: a redriven dead letter keeps its old time.
std::uint64_t StreamLane::seek(WallMillis since) const {
  std::uint64_t point = first_;
  for (const TimeMark& mark : times_) {
    if (&mark != &times_.front()) point = std::max(point, mark.offset);
    if (mark.received_at + time_mark_every > since) break;
  }
  return point;
}

storage::StreamMarked StreamLane::mark(BytesView stream, std::uint64_t most) const {
  // A mark stands on a record, from which the next start takes the age of those before it.
  storage::StreamMarked mark{Bytes{stream},
                             gaps_.previous(std::min(applied_, most)),
                             std::max(first(), gaps_.next(reserved_first_)),
                             {}};
  mark.forgotten_sequence = forgotten_sequence_;
  mark.keys.reserve(keys_.size());
  for (const auto& [key, sequence] : keys_) {
    if (sequence.applied != 0) mark.keys.push_back({key, sequence.applied, sequence.last});
  }
  std::ranges::sort(mark.keys, {}, &storage::KeySequence::key);
  return mark;
}

}  // namespace naru::broker
