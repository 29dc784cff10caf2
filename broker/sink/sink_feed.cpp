#include "broker/sink/sink_feed.hpp"

#include <algorithm>
#include <utility>

#include "storage/base/check.hpp"

namespace naru::broker {

// An offset the lane never came to belongs to a store that was lost: all that there is now is new.
std::uint64_t start_of(const SinkLane& lane) {
  return lane.next == 0 || lane.next > lane.end ? lane.first : lane.gaps.next(lane.next);
}

std::uint64_t records_behind(const SinkLane& lane) {
  return lane.gaps.count(std::max(start_of(lane), lane.first), lane.end);
}

SinkFeed::SinkFeed(const SinkLane& lane, SinkLoad& load)
    : load_(load),
      rewind_(lane.rewind),
      base_(start_of(lane)),
      done_(base_),
      next_(base_),
      end_(std::max(lane.end, base_)),
      committed_(lane.next == 0 ? base_ : lane.next),
      gaps_(lane.gaps),
      since_(lane.since) {}

SinkFeed::~SinkFeed() {
  load_.under_way -= next_ - done_;
  for (const Row& row : rows_) forget(row);
}

void SinkFeed::forget(const Row& row) {
  const std::uint32_t parts = std::max<std::uint32_t>(row.parcel.parts, 1);
  parts_ -= parts;
  bytes_ -= row.parcel.bytes;
  load_.parts -= parts;
  load_.bytes -= row.parcel.bytes;
}

std::uint64_t SinkFeed::update(const SinkLane& lane) {
  end_ = std::max(lane.end, next_);
  since_ = lane.since;
  gaps_ = lane.gaps;
  first_ = lane.first;
  record_bytes_ = lane.bytes / std::max<std::uint64_t>(gaps_.count(lane.first, lane.end), 1);
  if (rows_.empty()) return jump(gaps_.next(std::max(first_, next_)));
  // The records in flight can still arrive, even if the stream no longer has them.
  const std::uint64_t deleted = gaps_.count(next_, std::max(first_, next_));
  const std::uint64_t counted = std::exchange(lost_ahead_, deleted);
  return deleted - std::min(deleted, counted);
}

std::uint64_t SinkFeed::to_commit() const {
  if (lost_ahead_ == 0) return done_;
  return std::max(done_, std::min(gaps_.advance(done_, lost_ahead_), first_));
}

std::uint64_t SinkFeed::jump(std::uint64_t offset) {
  const std::uint64_t lost = gaps_.count(next_, offset);
  base_ = done_ = next_ = offset;
  end_ = std::max(end_, next_);
  const std::uint64_t counted = std::min(lost, lost_ahead_);
  lost_ahead_ -= counted;
  return lost - counted;
}

std::uint64_t SinkFeed::add(std::uint64_t offset, const SinkParcel& parcel) {
  NARU_CHECK(can_add(offset) && offset >= next_);
  const std::uint64_t lost = offset != next_ ? jump(offset) : 0;
  at_gap_ = false;
  const std::uint32_t parts = std::max<std::uint32_t>(parcel.parts, 1);
  parts_ += parts;
  bytes_ += parcel.bytes;
  load_.parts += parts;
  load_.bytes += parcel.bytes;
  rows_.push_back({parcel, parcel.parts, false});
  ++next_;
  ++load_.under_way;
  end_ = std::max(end_, next_);
  settle();
  return lost;
}

const SinkFeed::Row* SinkFeed::find(std::uint64_t offset) const {
  return offset >= done_ && offset < next_ ? &rows_[static_cast<std::size_t>(offset - base_)]
                                           : nullptr;
}

SinkFeed::Row* SinkFeed::find(std::uint64_t offset) {
  return const_cast<Row*>(std::as_const(*this).find(offset));
}

std::vector<std::uint64_t> SinkFeed::pending() const {
  std::vector<std::uint64_t> offsets;
  for (std::uint64_t offset = done_; offset < next_; ++offset) {
    if (find(offset)->parts_left != 0) offsets.push_back(offset);
  }
  return offsets;
}

bool SinkFeed::awaits_response() const {
  return std::any_of(rows_.rbegin(), rows_.rend(), [](const Row& row) {
    return row.parts_left > (row.rejected.empty() || row.buried ? 0 : 1);
  });
}

bool SinkFeed::arrive(std::uint64_t offset) {
  Row* const row = find(offset);
  if (row == nullptr || row->parts_left == 0) return false;
  if (--row->parts_left == 0) settle();
  return true;
}

bool SinkFeed::reject(SinkPlace place) {
  Row* const row = find(place.offset);
  if (row == nullptr) return false;
  row->rejected.push_back(place.part);
  if (row->rejected.size() > 1) return false;
  ++row->parts_left;
  return true;
}

std::optional<PartList> SinkFeed::bury(std::uint64_t offset) {
  Row& row = rows_.at(static_cast<std::size_t>(offset - base_));
  if (row.parts_left > 1) return std::nullopt;
  row.buried = true;
  std::ranges::sort(row.rejected);
  return row.rejected;
}

bool SinkFeed::is_buried(std::uint64_t offset) const {
  const Row* const row = find(offset);
  return row != nullptr && row->buried;
}

void SinkFeed::pass_to(std::uint64_t offset) {
  // An offset far inside a gap can be from the run of another restore, whose backup lacked some
  // records of ours. Those are sent again rather than skipped. A run begins at the clock's offset,
  // which passes this distance in four seconds; see offset_after_loss().
  constexpr std::uint64_t same_run_max = 1 << 20;
  if (offset - gaps_.previous(offset) > same_run_max) return;
  if (offset > next_ && gaps_.count(next_, offset) != offset - next_) {
    go_back();
    for (const Row& row : std::exchange(rows_, {})) forget(row);
    jump(gaps_.next(offset));
  }
  while (next_ < offset) add(next_, {0, 0, 0});
}

void SinkFeed::settle() {
  for (; done_ < next_ && rows_[static_cast<std::size_t>(done_ - base_)].parts_left == 0; ++done_)
    --load_.under_way;
}

void SinkFeed::commit(std::uint64_t offset) {
  committed_ = offset;
  for (; base_ < std::min(offset, done_); ++base_) {
    forget(rows_.front());
    rows_.pop_front();
  }
  if (rows_.empty()) jump(gaps_.next(to_commit()));
}

void SinkFeed::go_back() {
  for (; next_ > done_; --next_) {
    forget(rows_.back());
    rows_.pop_back();
    --load_.under_way;
  }
}

std::optional<WallMillis> SinkFeed::oldest() const {
  if (done_ < next_) return rows_[static_cast<std::size_t>(done_ - base_)].parcel.received_at;
  if (behind() != 0) return since_;
  return std::nullopt;
}

}  // namespace naru::broker
