// broker/start/boot_history.cpp
#include "broker/start/boot_history.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

#include "broker/text/plausible_millis.hpp"

namespace naru::broker {

namespace {

constexpr std::int64_t clock_slack_ms = 1'000;

std::uint64_t at_least_zero(std::int64_t ms) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(0, ms));
}

}  // namespace

void BootHistory::read(const Bytes& stored_rows) {
  std::istringstream file{stored_rows};
  for (Run run; file >> run.incarnation >> run.boot >> run.store_zero >> run.last_uptime >>
                run.booted_by >> run.wall_zero >> run.doubted_until;) {
    // Without one of its runs, the history would give wrong ages to the earlier ones.
    if (!are_plausible_millis({run.store_zero, run.last_uptime, run.booted_by, run.wall_zero}))
      return runs_.clear();
    runs_.push_back(run);
  }
}

Bytes BootHistory::rows() const {
  std::ostringstream text;
  for (const Run& run : runs_) {
    text << run.incarnation << ' ' << run.boot << ' ' << run.store_zero << ' ' << run.last_uptime
         << ' ' << run.booted_by << ' ' << run.wall_zero << ' ' << run.doubted_until << '\n';
  }
  return text.str();
}

WallMillis BootHistory::begin(const Bytes& stored_rows, const Boot& boot, const Start& start) {
  constexpr std::size_t runs_max = 256;
  const std::int64_t uptime = boot.uptime_ms;
  if (start.last_wall != 0) read(stored_rows);
  Run run{.incarnation = start.incarnation,
          .boot = boot.id,
          .store_zero = uptime - static_cast<std::int64_t>(start.store_time),
          .last_uptime = uptime,
          .wall_zero = static_cast<std::int64_t>(start.wall) - uptime,
          .doubted_until = start.last_wall};
  // Without an id, each run counts as a boot. Its uptime then begins with it.
  if (run.boot.empty()) {
    run.boot = std::to_string(uptime);
    run.store_zero -= std::exchange(run.last_uptime, 0);
    run.wall_zero += uptime;
  }
  if (!runs_.empty()) {
    Run& last = runs_.back();
    last.last_uptime = std::max(last.last_uptime,
                                last.store_zero + static_cast<std::int64_t>(start.last_store_time));
    if (last.boot == run.boot) {
      run.booted_by = last.booted_by;
      if (run.wall_zero + clock_slack_ms >= last.wall_zero) run.doubted_until = 0;
    }
    run.doubted_until = std::max(run.doubted_until, last.doubted_until);
  }
  if (start.trusts_clock) {
    run.booted_by = run.wall_zero;
    run.doubted_until = 0;
  }
  if (runs_.size() >= runs_max) runs_.erase(runs_.begin());
  runs_.push_back(run);
  return run.doubted_until;
}

bool BootHistory::date_boot(StoreMillis store_time, WallMillis wall) {
  constexpr std::int64_t slow_connect_ms = 60'000;  // It makes the boot seem that much later.
  Run& run = runs_.back();
  const std::int64_t booted_by = static_cast<std::int64_t>(wall - store_time) - run.store_zero;
  if (booted_by > run.booted_by - clock_slack_ms && booted_by < run.booted_by + slow_connect_ms)
    return false;
  run.booted_by = booted_by;
  return true;
}

// Each boot has ended before the next one began. The last run of a boot knows its date best.
std::optional<BootHistory::Age> BootHistory::age_of(std::uint32_t incarnation, StoreMillis at,
                                                    StoreMillis now) const {
  const Run* last_of_boot = &runs_.back();
  std::int64_t boot_age = last_of_boot->store_zero + static_cast<std::int64_t>(now);
  std::optional<std::int64_t> booted_by;
  for (auto run = runs_.rbegin(); run != runs_.rend() && incarnation != 0; ++run) {
    if (run->boot != last_of_boot->boot) {
      last_of_boot = &*run;
      boot_age += run->last_uptime;
      if (booted_by) *booted_by -= run->last_uptime;
      if (run->booted_by != 0)
        booted_by = std::min(booted_by.value_or(run->booted_by), run->booted_by);
    }
    if (run->incarnation != incarnation) continue;
    const std::int64_t uptime = run->store_zero + static_cast<std::int64_t>(at);
    return Age{at_least_zero(boot_age - uptime), booted_by ? at_least_zero(*booted_by + uptime) : 0,
               last_of_boot != &runs_.back() && last_of_boot->booted_by == 0};
  }
  return std::nullopt;
}

}  // namespace naru::broker
