// broker/replication/log/disk_pace.hpp
//
// DiskPace decides whether this node's disk is too slow to lead lanes. It compares the duration of
// its writes with that of its peers, so no node gives way if all disks are slow.
//
// A slow disk counts as fast again after a probation without long writes. The probation doubles
// each time that the disk relapses, so lanes do not go back and forth.
//
// No IO. Used on the replication thread. Owned by ReplicaWriter.
#pragma once

#include <algorithm>
#include <optional>

#include "storage/base/clock.hpp"

namespace naru::broker {

class DiskPace {
 public:
  static constexpr Seconds probation_max{600};

  DiskPace(Duration election_timeout, Duration first_probation, Instant now)
      : timeout_(election_timeout), first_probation_(first_probation), ticked_at_(now) {}

  // Sets the write_time() that most peers achieve, or nothing if that is unknown.
  void compare_with(std::optional<Duration> peers) { peers_ = peers; }
  // `waited` is the age of the write in progress, or 0. Call it several times a second.
  void tick(Instant now, Duration waited);
  void on_written(Instant now, Duration took);
  // The write in progress says nothing about the disk's speed, as when the disk is full.
  void ignore_write() { ignores_write_ = true; }

  bool is_slow() const { return is_slow_; }
  // Returns true if the probation is over, and only a quick write is missing.
  bool needs_write(Instant now) const { return is_slow_ && now >= probation_end_; }
  // Returns the duration of the longest recent write, which may be the one in progress.
  Duration write_time() const { return std::max(recent_, waited_); }
  // Returns the age at which a write makes the node give up its lanes at once.
  Duration stall_time() const;

 private:
  void notice_pause(Instant now);
  bool is_long(Duration took) const;
  // Begins or prolongs the probation if the long writes add up to too much. Returns true if so.
  bool judge(Instant now, Duration long_writes);

  const Duration timeout_, first_probation_;
  std::optional<Duration> peers_;
  Instant ticked_at_;
  Duration recent_{0}, waited_{0};
  Duration long_writes_{0};  // Their sum. Each quick write takes a little off.
  Duration probation_{0};
  Instant probation_end_;
  bool is_slow_ = false;
  bool ignores_write_ = false;
};

}  // namespace naru::broker
