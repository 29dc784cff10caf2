// broker/app/watch/usage_meter.cpp
#include "broker/app/watch/usage_meter.hpp"

#include <ctime>

namespace naru::broker {

void UsageMeter::sample(Instant now, const TimeHistogram& commit_times) {
  constexpr std::size_t samples_max = 5;
  timespec cpu{};
  ::clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
  const std::lock_guard lock{mutex_};
  samples_.push_back({now, Seconds{cpu.tv_sec} + Duration{cpu.tv_nsec / 1'000}, commit_times});
  if (samples_.size() > samples_max) samples_.pop_front();
}

void UsageMeter::add_to(NodeUsage& usage) const {
  const std::lock_guard lock{mutex_};
  if (samples_.empty() || samples_.back().at <= samples_.front().at) return;
  const Sample& first = samples_.front();
  const Sample& last = samples_.back();
  usage.cpu_percent =
      static_cast<std::uint64_t>(100 * (last.cpu_time - first.cpu_time) / (last.at - first.at));
  TimeHistogram times = last.commit_times;
  for (std::size_t row = 0; row < times.rows.size(); ++row)
    times.rows[row] -= first.commit_times.rows[row];
  usage.sync_us_p99 = times.count() == 0 ? 0 : times.bound_us(0.99);
}

}  // namespace naru::broker
