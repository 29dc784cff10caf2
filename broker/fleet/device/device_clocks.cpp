// broker/fleet/device/device_clocks.cpp
#include "broker/fleet/device/device_clocks.hpp"

#include <algorithm>

#include "broker/fleet/device/usual_time.hpp"

namespace naru::broker {
namespace {

bool is_blocked(const Report::Sample& sample, const StateSection& reported) {
  return sample.update.evidence.source == TimeSource::device_clock &&
         std::ranges::any_of(sample.update.reported, [&](const StateLeaf& value) {
           return reported.has_newer(value.path, sample.measured_at());
         });
}

// Returns the newest time in the state's usual fields, or 0.
WallMillis newest_stated_time(const StateSection& reported) {
  WallMillis newest = 0;
  for (const BytesView name : usual_time_names) {
    if (const StateLeaf* const leaf = reported.find(Bytes{name} + '\0'))
      newest = std::max(newest, stated_time({*leaf}, 0));
  }
  return newest;
}

}  // namespace

std::optional<WallMillis> DeviceClocks::make_way(BytesView device, const Report& report,
                                                 WallMillis arrival, StateSection& reported) {
  const auto blocks = [&](const Report::Sample& each) { return is_blocked(each, reported); };
  if (std::ranges::none_of(report.samples, blocks)) return std::nullopt;
  const WallMillis stated = newest_stated_time(reported);
  std::optional<WallMillis> earliest;
  for (const Report::Sample& each : report.samples) {
    const WallMillis at = each.measured_at();
    // Unless the sample brings its time field into the state, `stated` says nothing about it.
    if (at < stated || !blocks(each) || stated_time(each.update.reported, arrival) != at) continue;
    for (const StateLeaf& value : each.update.reported) reported.set_back(value.path, at);
    earliest = earliest.value_or(at);
  }
  const Report::Sample& last = report.samples.back();
  if (!blocks(last)) return earliest;
  const WallMillis newest = stated != 0 ? stated : newest_time(reported.leaves(), UINT64_MAX);
  if (!is_set_back(device, {last.measured_at(), arrival, newest})) return earliest;
  const WallMillis first = report.samples.front().measured_at();
  reported.set_all_back(first);
  return first;
}

bool DeviceClocks::is_set_back(BytesView device, const LateReport& report) {
  constexpr WallMillis observation_min = 5'000, jitter = 2'000, pace_share = 10;
  LateReport& first = late_.put(Bytes{device});
  const WallMillis passed = report.arrival - std::min(report.arrival, first.arrival);
  const WallMillis expected = first.measured_at + passed;
  const WallMillis deviation =
      std::max(expected, report.measured_at) - std::min(expected, report.measured_at);
  if (first.newest_stored != report.newest_stored || deviation > jitter + passed / pace_share) {
    first = report;
    return false;
  }
  if (passed < observation_min) return false;
  late_.erase(Bytes{device});
  return true;
}

}  // namespace naru::broker
