// broker/sink/writer_fence.cpp
#include "broker/sink/writer_fence.hpp"

#include <algorithm>
#include <utility>

#include "storage/base/invariant.hpp"

namespace naru::broker {
namespace {

// Two new leaders can fence the same node and thereby each other, so they retry at random times.
constexpr std::uint64_t fence_retry_ms_max = 1'000;

}  // namespace

bool WriterFence::on_own_marks(const std::vector<SinkPlace>& marks) {
  if (std::exchange(is_initialized_, true)) return false;
  own_marks_ = marks;
  writer_.producer = rng_.next() | 1;
  return true;
}

void WriterFence::screen(std::vector<SinkLane>& lanes) {
  const auto former_of = [this](const SinkLane& lane) {
    return lane.writer.node == 0 ? writer_.node : lane.writer.node;
  };
  std::map<std::uint64_t, std::vector<SinkLane>> by_former;
  for (SinkLane& lane : lanes) {
    lane.is_unclaimed = !is_initialized_ || lane.writer.producer != writer_.producer;
    if (lane.is_unclaimed && lane.end > 1) by_former[former_of(lane)].push_back(lane);
  }
  if (!is_initialized_ || !claiming_.empty() || by_former.empty()) return;
  if (const auto own = by_former.find(writer_.node); own != by_former.end()) {
    claiming_ = std::move(own->second);
    return claim(own_marks_);
  }
  claiming_ = std::move(by_former.begin()->second);
  NARU_INVARIANT(former_ == nullptr);
  former_ = loop_.make_former(*this, by_former.begin()->first);
}

void WriterFence::on_told() {
  if (former_marks_) {
    claim(*former_marks_);
    former_marks_.reset();
  } else if (!failure_.empty()) {
    warn_(failure_);
    finish_after(Millis{static_cast<std::int64_t>(rng_.below(fence_retry_ms_max))});
  } else {
    return;
  }
  failure_.clear();
  former_.reset();
}

void WriterFence::claim(const std::vector<SinkPlace>& marks) {
  NARU_INVARIANT(!claiming_.empty() && writer_.producer != 0);
  std::vector<SinkClaim> claims;
  for (const SinkLane& lane : claiming_) {
    const auto mark = std::ranges::find(marks, lane.lane, &SinkPlace::lane);
    const bool is_ahead = mark != marks.end() && mark->rewind == lane.rewind &&
                          mark->offset > lane.next && mark->offset <= lane.end;
    const std::uint64_t stored = lane.next == 0 ? lane.first : lane.next;
    claims.push_back({{lane.lane, is_ahead ? mark->offset : stored, lane.rewind},
                      lane.writer.producer,
                      writer_});
  }
  commit_(std::move(claims), [this] { finish_after(Duration{0}); });
}

void WriterFence::finish_after(Duration pause) {
  loop_.post_after(pause, [this] {
    claiming_.clear();
    loop_.wake();
  });
}

std::vector<SinkClaim> WriterFence::claims_for(const std::vector<SinkPlace>& offsets) const {
  std::vector<SinkClaim> claims;
  claims.reserve(offsets.size());
  for (const SinkPlace& place : offsets) claims.push_back({place, writer_.producer, writer_});
  return claims;
}

}  // namespace naru::broker
