// broker/app/store/disk_watch.hpp
//
// DiskWatch looks how full the file system of the data directory is, and says what there is still
// room for: streams give way first, then sessions, then commands. What was acknowledged and what
// frees room is never held up by it.
//
// The default thresholds apply to a part of a large disk, so gigabytes of free space are never
// full. If the configuration sets any threshold, all three are shares of the whole disk.
//
// Edge. look() on one thread at a time; the rest on any thread.
// Owned by Node. Bounded by: one system call a look.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/config.hpp"
#include "broker/session/context/shard_output.hpp"

namespace naru::broker {

// What a file system has for us: what root keeps for itself is in neither.
struct DiskSpace {
  std::uint64_t used = 0, free = 0;  // Bytes.
  bool lacks_inodes = false;         // The disk then counts as full.
};

class DiskWatch {
 public:
  // Nothing: it cannot be told at present, and what was known last still counts.
  using Measure = std::function<std::optional<DiskSpace>()>;

  explicit DiskWatch(const Config& config);
  // measure: how full the directory's disk is.
  DiskWatch(const Config& config, Measure measure);

  // True when there is room for something else than before; the log has it then.
  bool look();
  // The same, for looking often: finds only that there is less room, so that nothing flutters.
  bool look_for_less();
  DiskRoom room() const { return room_of(level_); }
  int percent() const { return percent_; }  // Of the whole disk.
  // Returns the bytes that can be written before the first kind of data is rejected.
  std::int64_t headroom() const { return headroom_; }
  std::uint64_t size() const { return size_; }
  // Returns the headroom that DiskRelief keeps, if it can.
  std::uint64_t reserve() const { return reserve_; }
  std::string describe_usage() const;  // "the disk of DIRECTORY is 81 % full"
  // For people: what is refused, and why.
  std::vector<std::string> problems() const;

 private:
  struct Usage {
    int percent = 0;  // Of the whole disk.
    int level = 0;    // The percentage that the thresholds are compared with.
  };
  DiskRoom room_of(int level) const;
  Usage measure_usage();
  bool take(Usage usage);

  const std::string directory_;
  const Measure measure_;
  const int streams_, sessions_, ledger_;  // Percent.
  const bool has_default_thresholds_;
  std::atomic<int> percent_{0}, level_{0};  // See Usage.
  std::atomic<std::int64_t> headroom_{0};   // At the last measurement.
  std::atomic<std::uint64_t> size_{0}, reserve_{0};
  std::atomic<bool> lacks_inodes_{false};  // At the last measurement.
};

}  // namespace naru::broker
