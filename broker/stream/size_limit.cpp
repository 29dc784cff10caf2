// broker/stream/size_limit.cpp
#include "broker/stream/size_limit.hpp"

#include <algorithm>
#include <functional>
#include <tuple>

namespace naru::broker {

SizePlan plan_size_limit(SpansOfLanes lanes, std::uint64_t limit) {
  SizePlan plan;
  std::vector<std::pair<std::uint16_t, RecordSpan>> exact;
  std::uint64_t exact_bytes = 0;
  for (auto& [lane, spans] : lanes) {
    RecordSpan previous;
    for (RecordSpan& span : spans) {
      if (span.size != RecordSpan::Size::exact) {
        plan.to_read.emplace_back(lane, span);
        continue;
      }
      // A lane is trimmed from its start, so no span may count as older than its predecessor.
      span.appended_at = std::max(span.appended_at, previous.appended_at);
      span.received_at = std::max(span.received_at, previous.received_at);
      exact.emplace_back(lane, previous = span);
      exact_bytes += span.bytes;
    }
  }
  if (exact_bytes <= limit) return plan;

  std::ranges::sort(exact, std::greater{}, [](const auto& each) {
    return std::tuple{each.second.appended_at, each.second.received_at, each.second.end};
  });
  // A trim stores the sequence of each key, so it makes room for a twentieth of the limit.
  const std::uint64_t target = limit - limit / 20, kept_min = limit - limit / 10;
  auto next = exact.begin();
  std::uint64_t kept = 0;
  for (; kept + next->second.bytes <= (kept < kept_min ? limit : target); ++next)
    kept += next->second.bytes;
  if (kept < kept_min && next->second.end - next->second.begin > 1) plan.to_read.push_back(*next++);
  for (; next != exact.end(); ++next) plan.first_to_keep.try_emplace(next->first, next->second.end);
  return plan;
}

}  // namespace naru::broker
