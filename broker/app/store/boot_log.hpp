// broker/app/store/boot_log.hpp
//
// BootLog relates the runs of a node to the boots of its machine. Within one boot, the uptime gives
// exact ages, whatever the wall clock does. Across boots, only a right clock does: a synchronized
// one, or that of a bridge's remote broker. The log is the file `boot` in the data directory.
//
// Any thread, after begin(). Owned by NodeStore. Bounded by 256 runs.
#pragma once

#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "storage/base/clock.hpp"

namespace naru::broker {

class BootLog {
 public:
  struct Start {
    std::uint32_t incarnation = 0;  // 0 if the origins of this run will have no time.
    StoreMillis store_time = 0, last_store_time = 0;  // Now, and as the last run has stored it.
    WallMillis wall = 0, last_wall = 0;               // The same of the wall clock.
    bool trusts_clock = false;
  };
  struct Age {
    std::uint64_t least_ms = 0;  // Without the time in which the machine was off.
    WallMillis latest_date = 0;  // 0 in this boot, or if it is unknown.
    bool is_undated = false;     // Set if only later boots limit the date.
  };

  // Adds this run. Returns the wall time up to which stored times have an unknown age, because the
  // clock may have stood still since; or 0.
  WallMillis begin(const std::string& data_directory, const Start& start);
  // A right clock has shown at most `wall` at this store time.
  void date_boot(StoreMillis store_time, WallMillis wall);
  // Returns the age of a moment of that run, or nothing if the run is not in the log.
  std::optional<Age> age_of(std::uint32_t incarnation, StoreMillis at, StoreMillis now) const;

 private:
  // All times are in milliseconds.
  struct Run {
    std::uint32_t incarnation = 0;
    std::string boot;
    std::int64_t store_zero = 0;   // The uptime minus the store time.
    std::int64_t last_uptime = 0;  // The run has lasted at least until then.
    std::int64_t booted_by = 0;    // The Unix time of the boot, at the latest; 0 if it is unknown.
    std::int64_t wall_zero = 0;    // The wall time minus the uptime, at its start.
    WallMillis doubted_until = 0;  // The result of begin().
  };

  void read();
  void write() const;

  std::string path_;
  mutable std::mutex mutex_;
  std::vector<Run> runs_;  // The last is this one. Guarded by mutex_.
};

}  // namespace naru::broker
