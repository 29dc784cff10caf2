// broker/app/store/boot_log.cpp
#include "broker/app/store/boot_log.hpp"

#include <cstdio>
#include <ctime>

#include "broker/app/store/clock_file.hpp"
#include "broker/app/store/rollback.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {

namespace {

std::int64_t machine_uptime_ms() {
  timespec uptime{};
  ::clock_gettime(CLOCK_BOOTTIME, &uptime);
  return std::int64_t{uptime.tv_sec} * 1'000 + uptime.tv_nsec / 1'000'000;
}

}  // namespace

void BootLog::write() const {
  // An outdated log would take the end of this run for that of the last one.
  if (!storage::write_synced_file(path_, Bytes{clock_file_header} + history_.rows()))
    (void)std::remove(path_.c_str());
}

WallMillis BootLog::begin(const std::string& data_directory, const BootHistory::Start& start) {
  const std::int64_t uptime = machine_uptime_ms();
  const std::lock_guard lock{mutex_};
  path_ = data_directory + "/boot";
  const WallMillis doubted_until =
      history_.begin(read_clock_file(path_), {boot_id(), uptime}, start);
  write();
  return doubted_until;
}

void BootLog::date_boot(StoreMillis store_time, WallMillis wall) {
  const std::lock_guard lock{mutex_};
  if (history_.date_boot(store_time, wall)) write();
}

std::optional<BootHistory::Age> BootLog::age_of(std::uint32_t incarnation, StoreMillis at,
                                                StoreMillis now) const {
  const std::lock_guard lock{mutex_};
  return history_.age_of(incarnation, at, now);
}

}  // namespace naru::broker
