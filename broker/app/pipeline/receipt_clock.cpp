// broker/app/pipeline/receipt_clock.cpp
#include "broker/app/pipeline/receipt_clock.hpp"

#include <algorithm>
#include <cstdlib>
#include <fstream>

namespace naru::broker {

StoreMillis certain_downtime(const Config& config, const NodeStore& store) {
  constexpr std::int64_t tolerance_ms = 2'000;
  double uptime_s = 0;
  std::ifstream{"/proc/uptime"} >> uptime_s;
  const auto wall = static_cast<std::int64_t>(SystemClock{}.wall());
  const std::int64_t booted_at = wall - static_cast<std::int64_t>(uptime_s * 1'000);
  const std::string path = config.persistence_location + "/boot", boot = boot_id();
  std::string last_boot;
  std::int64_t last_booted_at = 0;
  const bool is_known = !(std::ifstream{path} >> last_boot >> last_booted_at).fail();
  std::ofstream{path} << boot << ' ' << booted_at << '\n';  // Without it, nothing is certain.

  const bool is_counted =
      !store.last_run.doubts_downtime && config.downtime_counts != DowntimeCounts::never;
  if (is_counted || !is_known || boot.empty()) return 0;
  const auto started_at = static_cast<std::int64_t>(store.wall_at_start);
  std::int64_t down_since = booted_at;
  if (boot == last_boot) {
    const bool was_clock_set = std::abs(booted_at - last_booted_at) > tolerance_ms;
    down_since = was_clock_set ? started_at : static_cast<std::int64_t>(store.last_run.until);
  }
  return static_cast<StoreMillis>(std::max<std::int64_t>(0, started_at - down_since));
}

}  // namespace naru::broker
