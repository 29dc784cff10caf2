// broker/stream/record_spans.cpp
#include "broker/stream/record_spans.hpp"

#include <algorithm>

#include "storage/base/check.hpp"

namespace naru::broker {

void RecordSpans::load(std::vector<RecordSpan> stored) {
  NARU_CHECK(spans_.empty());
  spans_ = std::move(stored);
  for (const RecordSpan& span : spans_) bytes_ += span.bytes;
}

void RecordSpans::add(std::uint64_t offset, std::uint64_t bytes, WallMillis received_at) {
  if (!spans_.empty() && offset < spans_.back().end) return;
  bytes_ += bytes;
  if (spans_.empty() || spans_.back().size != RecordSpan::Size::exact ||
      spans_.back().bytes + bytes > bytes_ / (spans_max / 2)) {
    merge_down_to(spans_max - 1);
    spans_.push_back({.begin = offset});
  }
  RecordSpan& last = spans_.back();
  last.end = offset + 1;
  last.bytes += bytes;
  last.received_at = std::max(last.received_at, received_at);
}

void RecordSpans::add_unread(std::uint64_t begin, std::uint64_t end,
                             std::uint64_t estimated_bytes) {
  NARU_CHECK(spans_.empty() && begin < end);
  spans_.push_back({begin, end, estimated_bytes, 0, 0, RecordSpan::Size::unread});
  bytes_ = estimated_bytes;
}

void RecordSpans::date(std::uint64_t offset, StoreMillis appended_at) {
  for (auto span = spans_.rbegin(); span != spans_.rend() && span->end > offset; ++span) {
    if (span->begin <= offset) span->appended_at = appended_at;
  }
}

void RecordSpans::trim(std::uint64_t first) {
  if (spans_.empty() || first <= spans_.front().begin) return;
  std::erase_if(spans_, [first](const RecordSpan& span) { return span.end <= first; });
  if (!spans_.empty() && spans_.front().begin < first) {
    RecordSpan& cut = spans_.front();
    if (cut.size == RecordSpan::Size::unread) {
      cut.bytes = cut.bytes / (cut.end - cut.begin) * (cut.end - first);
    } else {
      cut.size = RecordSpan::Size::upper_bound;
    }
    cut.begin = first;
  }
  bytes_ = 0;
  for (const RecordSpan& span : spans_) bytes_ += span.bytes;
}

bool RecordSpans::replace(const RecordSpan& span, RecordSpans found) {
  const auto old = std::ranges::find(spans_, span.end, &RecordSpan::end);
  if (old == spans_.end() || old->begin < span.begin) return false;
  if (old != spans_.begin() && old->begin != span.begin) return false;
  found.trim(old->begin);
  bytes_ = bytes_ - old->bytes + found.bytes_;
  spans_.insert(spans_.erase(old), found.spans_.begin(), found.spans_.end());
  merge_down_to(spans_max);
  spans_.shrink_to_fit();
  return true;
}

const RecordSpan* RecordSpans::unread() const {
  const bool is_unread = !spans_.empty() && spans_.front().size == RecordSpan::Size::unread;
  return is_unread ? &spans_.front() : nullptr;
}

void RecordSpans::merge_down_to(std::size_t count) {
  const auto pair_bytes = [this](std::size_t left) {
    return spans_[left].bytes + spans_[left + 1].bytes;
  };
  while (spans_.size() > count) {
    std::size_t smallest = spans_.front().size == RecordSpan::Size::exact ? 0 : 1;
    for (std::size_t left = smallest + 1; left + 1 < spans_.size(); ++left) {
      if (pair_bytes(left) < pair_bytes(smallest)) smallest = left;
    }
    const RecordSpan& older = spans_[smallest];
    RecordSpan& merged = spans_[smallest + 1];
    merged.begin = older.begin;
    merged.bytes += older.bytes;
    merged.received_at = std::max(merged.received_at, older.received_at);
    spans_.erase(spans_.begin() + static_cast<std::ptrdiff_t>(smallest));
  }
}

}  // namespace naru::broker
