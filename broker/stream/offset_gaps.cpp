#include "broker/stream/offset_gaps.hpp"

#include <algorithm>
#include <charconv>
#include <string>

namespace naru::broker {

namespace {

// Offsets after a loss follow the wall clock, faster than a lane appends records. At this rate they
// stay below 2^48 until 2060, which is what the marks of an exactly-once sink have room for.
constexpr WallMillis offset_epoch = 1'767'225'600'000;  // 2026-01-01.
constexpr std::uint64_t offsets_per_milli = 256;
constexpr std::uint64_t skip_without_clock = std::uint64_t{1} << 32;

// Gaps before the oldest record serve only to count what a late reader has lost.
constexpr std::size_t gaps_kept = 16;

// Removes a number and the separator after it from the front of the text.
std::optional<std::uint64_t> take_offset(BytesView& text, char separator) {
  std::uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{}) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(end - text.data()));
  if (text.empty()) return number;
  if (text.front() != separator || text.size() == 1) return std::nullopt;
  text.remove_prefix(1);
  return number;
}

}  // namespace

std::uint64_t offset_after_loss(WallMillis now, std::uint64_t last) {
  const std::uint64_t by_clock = now > offset_epoch ? (now - offset_epoch) * offsets_per_milli : 0;
  return by_clock > last ? by_clock : last + skip_without_clock;
}

WallMillis time_of_offset(std::uint64_t offset) {
  return offset_epoch + offset / offsets_per_milli;
}

std::optional<OffsetGaps> OffsetGaps::parse(BytesView text) {
  OffsetGaps parsed;
  while (!text.empty()) {
    const auto from = take_offset(text, '-');
    const auto to = from ? take_offset(text, ',') : std::nullopt;
    const std::uint64_t previous_end = parsed.empty() ? 0 : parsed.gaps_.back().to;
    if (!from || !to || *from <= previous_end || *to <= *from) return std::nullopt;
    parsed.gaps_.push_back({*from, *to});
  }
  return parsed;
}

Bytes OffsetGaps::text() const {
  Bytes text;
  for (const Gap& gap : gaps_) {
    if (!text.empty()) text.push_back(',');
    text.append(std::to_string(gap.from)).append("-").append(std::to_string(gap.to));
  }
  return text;
}

void OffsetGaps::add(std::uint64_t from, std::uint64_t to, std::uint64_t first) {
  if (!gaps_.empty() && gaps_.back().to == from) {
    gaps_.back().to = to;
  } else {
    gaps_.push_back({from, to});
  }
  while (gaps_.size() > gaps_kept && gaps_[1].to <= first) {
    gaps_[1].from = gaps_[0].from;
    gaps_.erase(gaps_.begin());
  }
}

std::uint64_t OffsetGaps::next(std::uint64_t offset) const {
  for (const Gap& gap : gaps_) {
    if (offset >= gap.from && offset < gap.to) return gap.to;
  }
  return offset;
}

std::uint64_t OffsetGaps::previous(std::uint64_t offset) const {
  for (const Gap& gap : gaps_) {
    if (offset >= gap.from && offset < gap.to) return gap.from - 1;
  }
  return offset;
}

std::uint64_t OffsetGaps::run_of(std::uint64_t offset) const {
  const auto later = std::ranges::upper_bound(gaps_, offset, {}, &Gap::to);
  return later == gaps_.begin() ? 0 : (later - 1)->to;
}

std::uint64_t OffsetGaps::count(std::uint64_t from, std::uint64_t to) const {
  if (to <= from) return 0;
  std::uint64_t records = to - from;
  for (const Gap& gap : gaps_) {
    records -= std::clamp(gap.to, from, to) - std::clamp(gap.from, from, to);
  }
  return records;
}

std::uint64_t OffsetGaps::advance(std::uint64_t from, std::uint64_t records) const {
  const std::uint64_t start = next(from);
  std::uint64_t offset = start + records;
  for (const Gap& gap : gaps_) {
    if (gap.from > start && gap.from <= offset) offset += gap.to - gap.from;
  }
  return offset;
}

}  // namespace naru::broker
