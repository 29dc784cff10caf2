// broker/app/store/disk_forecast.cpp
#include "broker/app/store/disk_forecast.hpp"

#include <algorithm>

namespace naru::broker {
namespace {

constexpr std::size_t forecast_periods = 4;

}  // namespace

void DiskForecast::Scale::add(Usage usage, Instant now) {
  // After a gap in the samples, one step would hold the growth of several periods.
  if (now >= ends_at + period) lows.clear();
  if (lows.empty() || now >= ends_at) {
    ends_at = (lows.empty() ? now : ends_at) + period;
    lows.push_back(usage);
    if (lows.size() > forecast_periods + 1) lows.pop_front();
  }
  Usage& low = lows.back();
  low = {std::min(low.on_disk, usage.on_disk), std::min(low.live, usage.live)};
}

double DiskForecast::Scale::bytes_per_second() const {
  // A node leads only a third of the lanes that it stores, and stores a message more than once.
  constexpr std::int64_t overhead_max = 10;
  constexpr Seconds reclaimed_within{3600};
  if (lows.size() <= forecast_periods) return 0;
  std::int64_t step = INT64_MAX;
  std::int64_t live_step = INT64_MAX;
  for (std::size_t i = 1; i < lows.size(); ++i) {
    step = std::min(step, lows[i].on_disk - lows[i - 1].on_disk);
    live_step = std::min(live_step, lows[i].live - lows[i - 1].live);
  }
  if (step <= 0 || (period < reclaimed_within && live_step * overhead_max < step)) return 0;
  return static_cast<double>(step) / static_cast<double>(period.count());
}

void DiskForecast::add(std::int64_t headroom, std::int64_t live_bytes, Instant now) {
  // A forecast that has been made reaches further, so that a warning does not come and go.
  const double reach_periods = (time_left_ ? 20.0 : 10.0) * forecast_periods;
  time_left_.reset();
  for (Scale& scale : scales_) {
    scale.add({-headroom, live_bytes}, now);
    const double rate = scale.bytes_per_second();
    if (rate == 0 || headroom <= 0) continue;
    const double seconds = static_cast<double>(headroom) / rate;
    if (seconds > reach_periods * static_cast<double>(scale.period.count())) continue;
    const Seconds left{static_cast<std::int64_t>(seconds)};
    time_left_ = std::min(left, time_left_.value_or(left));
  }
}

}  // namespace naru::broker
