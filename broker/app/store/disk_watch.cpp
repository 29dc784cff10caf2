#include "broker/app/store/disk_watch.hpp"

#include <sys/statvfs.h>

#include <algorithm>
#include <utility>

#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

std::optional<DiskSpace> space_of(const std::string& directory) {
  struct statvfs disk{};
  if (::statvfs(directory.c_str(), &disk) != 0) return {};
  constexpr fsfilcnt_t inodes_min = 32;  // For a flush of each family, and new logs.
  const std::uint64_t block_bytes = disk.f_frsize;
  return DiskSpace{(disk.f_blocks - disk.f_bfree) * block_bytes, disk.f_bavail * block_bytes,
                   disk.f_files != 0 && disk.f_favail < inodes_min};
}

// Returns how full a disk of this size is. Rounded up: a little above a limit is above it.
int used_percent(std::uint64_t size, std::uint64_t free) {
  return free >= size ? 0 : static_cast<int>(((size - free) * 100 + size - 1) / size);
}

// Returns the size that the default thresholds apply to. Streams then stop with 2 GiB free, which
// is four times the largest compaction. A large disk also fills faster, and so keeps 5 % free.
std::uint64_t guarded_size(std::uint64_t size) {
  constexpr std::uint64_t size_min = std::uint64_t{10} << 30;
  return std::min(size, std::max(size_min, size / 4));
}

bool has_default_thresholds(const Config& config) {
  const auto& set = config.places.by_key;
  return !set.contains("stream_disk_percent") && !set.contains("session_disk_percent") &&
         !set.contains("ledger_disk_percent");
}

}  // namespace

DiskWatch::DiskWatch(const Config& config)
    : DiskWatch(config, [directory = config.persistence_location] { return space_of(directory); }) {
}

DiskWatch::DiskWatch(const Config& config, Measure measure)
    : directory_(config.persistence_location),
      measure_(std::move(measure)),
      streams_(config.stream_disk_percent),
      sessions_(config.session_disk_percent),
      ledger_(config.ledger_disk_percent),
      has_default_thresholds_(has_default_thresholds(config)) {}

DiskRoom DiskWatch::room_of(int level) const {
  return {level <= streams_, level <= sessions_, level <= ledger_};
}

DiskWatch::Usage DiskWatch::measure_usage() {
  const std::optional<DiskSpace> space = measure_();
  if (!space) return {percent_, level_};
  lacks_inodes_ = space->lacks_inodes;
  if (space->lacks_inodes) return {100, 100};
  const std::uint64_t size = space->used + space->free;
  const std::uint64_t guarded = has_default_thresholds_ ? guarded_size(size) : size;
  size_ = size;
  reserve_ = guarded_size(size) / 10;
  headroom_ = static_cast<std::int64_t>(space->free) -
              static_cast<std::int64_t>(guarded / 100) * (100 - streams_);
  return {used_percent(size, space->free), used_percent(guarded, space->free)};
}

bool DiskWatch::look() { return take(measure_usage()); }

bool DiskWatch::look_for_less() {
  const Usage usage = measure_usage();
  return usage.level > level_ && take(usage);
}

bool DiskWatch::take(Usage usage) {
  const DiskRoom before = room();
  percent_ = usage.percent;
  level_ = usage.level;
  if (room() == before) return false;
  log(Severity::warning, "disk_budget",
      {{"percent", static_cast<unsigned>(percent_)},
       {"streams", room().streams ? "taken" : "refused"},
       {"sessions", room().sessions ? "taken" : "refused"},
       {"commands", room().ledger ? "taken" : "refused"}});
  return true;
}

std::string DiskWatch::describe_usage() const {
  return "the disk of " + directory_ +
         (lacks_inodes_ ? " has too few free inodes"
                        : " is " + std::to_string(percent()) + " % full");
}

std::vector<std::string> DiskWatch::problems() const {
  const DiskRoom now = room();
  std::string refused;
  if (!now.streams) refused = "records for streams";
  if (!now.sessions) refused += ", messages for sessions";
  if (!now.ledger) refused += ", commands";
  if (refused.empty()) return {};
  return {describe_usage() + "; rejected until space is freed: " + refused};
}

}  // namespace naru::broker
