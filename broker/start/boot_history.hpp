// broker/start/boot_history.hpp
//
// BootHistory relates the runs of a node to the boots of its machine. Within one boot, the uptime
// gives exact ages, whatever the wall clock does. Across boots, only a right clock does: a
// synchronized one, or that of a bridge's remote broker.
//
// No IO: its owner stores rows(). Used on one thread at a time. Bounded by 256 runs.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class BootHistory {
 public:
  struct Boot {
    std::string id;  // The kernel's, or empty if it is unknown.
    std::int64_t uptime_ms = 0;
  };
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

  // Adds this run to the last run's rows(). Returns the wall time up to which stored times have an
  // unknown age, because the clock may have stood still since; or 0. Call it before the others.
  WallMillis begin(const Bytes& stored_rows, const Boot& boot, const Start& start);
  // A right clock has shown at most `wall` at this store time. Returns true if rows() has changed.
  bool date_boot(StoreMillis store_time, WallMillis wall);
  // Returns the age of a moment of that run, or nothing if the run is not in the history.
  std::optional<Age> age_of(std::uint32_t incarnation, StoreMillis at, StoreMillis now) const;
  Bytes rows() const;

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

  void read(const Bytes& stored_rows);

  std::vector<Run> runs_;  // The last is this one.
};

}  // namespace naru::broker
