#include "broker/stream/stream_lane.hpp"

#include <algorithm>
#include <utility>

namespace naru::broker {

namespace {
constexpr WallMillis time_mark_every = 60'000;
constexpr std::size_t time_marks_max = 128;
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
  dates_.rewind();
  reserved_ = end() - 1;
  for (auto& [key, sequence] : keys_) sequence.reserved = sequence.applied;
  is_forgetting_ = false;
}

std::optional<storage::StreamMarked> StreamLane::forget_keys(BytesView stream, std::uint64_t most,
                                                             std::size_t spare) {
  const std::uint64_t before = std::max(first_, reserved_first_);
  if (all_needed_ == before) return std::nullopt;
  std::size_t gone = 0;
  std::uint64_t highest = forgotten_sequence_;
  for (const auto& [key, sequence] : keys_) {
    if (!sequence.is_gone(before)) continue;
    ++gone;
    highest = std::max(highest, sequence.applied);
  }
  if (gone == 0) all_needed_ = before;
  if (gone <= spare) return std::nullopt;
  storage::StreamMarked forgetting = mark(stream, most);
  std::erase_if(forgetting.keys, [&](const auto& each) { return each.last < before; });
  forgetting.forgotten_sequence = highest;
  forgetting.forgotten_before = before;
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
  if (apart >= time_mark_every) add_time_mark({place.offset, received_at});
}

// Beyond the limit, the older half of the marks loses the one with the closest neighbours.
void StreamLane::add_time_mark(TimeMark mark) {
  if (times_.size() < time_marks_max) return times_.push_back(mark);
  const auto width = [](auto at) { return at[1].offset - at[-1].offset; };
  auto closest = times_.begin() + 1;
  for (auto at = closest; at != times_.begin() + time_marks_max / 2; ++at) {
    if (width(at) < width(closest)) closest = at;
  }
  unmarked_end_ = std::max(unmarked_end_, times_.erase(closest)->offset);
  times_.push_back(mark);
}

void StreamLane::apply(const storage::StreamTrimmed& trim) {
  first_ = std::max(first_, trim.first_offset);
  is_trimmed_ = true;
  runs_.trim(first_);
  dates_.trim(first_);
  spans_.trim(first_);
  const auto later = std::ranges::upper_bound(times_, first_, {}, &TimeMark::offset);
  if (later != times_.begin()) times_.erase(times_.begin(), std::prev(later));
}

void StreamLane::apply(const storage::StreamMarked& mark) {
  marked_ = std::max(marked_, mark.offset);
  first_ = std::max(first_, mark.first_offset);
  runs_.trim(first_);
  dates_.trim(first_);
  spans_.trim(first_);
  forgotten_sequence_ = std::max(forgotten_sequence_, mark.forgotten_sequence);
  if (mark.forgotten_before != 0) {
    erase_if(keys_, [&](const auto& key) { return key.second.is_gone(mark.forgotten_before); });
    keys_.rehash(0);
    is_forgetting_ = false;
  }
  if (!std::exchange(is_trimmed_, false) && mark.offset <= applied_) return;
  applied_ = std::max(applied_, mark.offset);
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

void StreamLane::load_sizes(std::vector<RecordSpan> stored, std::uint64_t estimate_each) {
  if (!stored.empty() && stored.back().end > applied_) {
    spans_.load(std::move(stored));
    spans_.trim(first_);
  } else if (records() != 0) {
    spans_.add_unread(first(), applied_ + 1, records() * estimate_each);
  }
}

void StreamLane::date(std::uint64_t offset, StoreMillis appended_at) {
  spans_.date(offset, appended_at);
  dates_.note(offset, appended_at);
}

void StreamLane::date_loaded(const std::function<StoreMillis(WallMillis)>& store_time) {
  spans_.date_by_receipt(store_time);
}

std::uint64_t StreamLane::trim_point(StoreMillis since) const {
  return std::max(first_, dates_.expired_end(since, end()));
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

std::size_t StreamLane::memory() const {
  std::size_t bytes = sizeof(*this) + keys_.bucket_count() * sizeof(TextMap<Sequence>::value_type) +
                      times_.capacity() * sizeof(TimeMark) + dates_.memory() +
                      spans_.all().capacity() * sizeof(RecordSpan);
  for (const auto& [key, sequence] : keys_) bytes += key.size();
  return bytes;
}

storage::StreamSized StreamLane::sizes(BytesView stream) const {
  // The store keeps each deleted range in memory until a compaction drops it. A quiet lane
  // therefore erases its dates only every so many records, and when it becomes empty.
  constexpr std::uint64_t step = 64;
  const std::uint64_t first_date = dates_.start_of(reserved_first_), known = dates_.first(end());
  const bool is_due = reserved_first_ >= end() || first_date / step > known / step;
  return {Bytes{stream}, spans_.all(), is_due ? first_date : 0};
}

}  // namespace naru::broker
