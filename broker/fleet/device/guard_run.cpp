// broker/fleet/device/guard_run.cpp
#include "broker/fleet/device/guard_run.hpp"

#include <algorithm>

namespace naru::broker {

void GuardRun::observe(BytesView device, const StateSection& reported, WallMillis now,
                       const ConditionContext& context) {
  const bool holds = condition_.check_values(reported, now, 0, 0, context).failure.empty() &&
                     condition_.test(device, reported, context) == true;
  std::vector<WallMillis> times;
  for (const JsonPath& path : condition_.fields().paths())
    times.push_back(reported.time_of(path).value_or(0));
  const auto fix = holds && condition_.fields().reads_position()
                       ? context.current_fix(reported.leaves())
                       : std::nullopt;
  if (fix) times.insert(times.end(), {fix->latitude->at, fix->longitude->at});
  if (!holds || times.empty()) {
    since_ = 0;
    return;
  }
  const auto [oldest, newest] = std::ranges::minmax(times);
  if (since_ == 0 || oldest > until_ + gap_max_ || newest > oldest + gap_max_) since_ = newest;
  until_ = oldest;
}

}  // namespace naru::broker
