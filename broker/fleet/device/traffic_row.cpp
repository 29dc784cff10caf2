// broker/fleet/device/traffic_row.cpp
#include "broker/fleet/device/traffic_row.hpp"

#include <chrono>

namespace naru::broker {
namespace {

std::chrono::sys_days utc_day_of(WallMillis time) {
  return std::chrono::sys_days{
      std::chrono::floor<std::chrono::days>(Millis{static_cast<Millis::rep>(time)})};
}

std::chrono::year_month month_of(std::chrono::year_month_day day) {
  return day.year() / day.month();
}

}  // namespace

TrafficRow TrafficRow::as_of(WallMillis now) const {
  const std::chrono::sys_days counted = utc_day_of(counted_at), current = utc_day_of(now);
  if (counted == current) return {now, today, month};
  return {now, {}, month_of(counted) == month_of(current) ? month : TrafficCounts{}};
}

void TrafficRow::add(const TrafficCounts& counts, WallMillis now) {
  *this = as_of(now);
  for (TrafficCounts* const sum : {&today, &month}) {
    sum->bytes_in += counts.bytes_in;
    sum->bytes_out += counts.bytes_out;
    sum->connects += counts.connects;
  }
}

}  // namespace naru::broker
