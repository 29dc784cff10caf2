// broker/replication/log/disk_pace.cpp
#include "broker/replication/log/disk_pace.hpp"

#include <utility>

namespace naru::broker {
namespace {

// A write is long if it exceeds both this and a multiple of the peers' time.
constexpr Duration long_write_min = Millis{250};
constexpr int times_the_peers = 4;
constexpr Duration quick_write_credit = Millis{10};

}  // namespace

// A process that was stopped, or got no CPU, has learned nothing about its disk.
void DiskPace::notice_pause(Instant now) {
  if (now - ticked_at_ > timeout_ / 2) ignore_write();
}

// An election needs two writes, so lanes could not return to a disk that takes much of the timeout,
// even if the others are as slow.
bool DiskPace::is_long(Duration took) const {
  if (is_slow_ && took > timeout_ / 4) return true;
  return peers_ && took > std::max(long_write_min, times_the_peers * *peers_);
}

// The first limit is below the stall time, so that the lanes are handed over and need no timeout.
bool DiskPace::judge(Instant now, Duration long_writes) {
  if (long_writes < (is_slow_ ? timeout_ / 3 : timeout_ * 4 / 5)) return false;
  if (!std::exchange(is_slow_, true)) {
    const bool relapses = probation_ != Duration{0} && now - probation_end_ < probation_max;
    probation_ = relapses ? std::min<Duration>(2 * probation_, probation_max) : first_probation_;
  }
  probation_end_ = now + probation_;
  return true;
}

void DiskPace::tick(Instant now, Duration waited) {
  notice_pause(now);
  ticked_at_ = now;
  if (waited == Duration{0}) ignores_write_ = false;
  waited_ = ignores_write_ ? Duration{0} : waited;
  if (is_long(waited_)) judge(now, long_writes_ + waited_);
}

void DiskPace::on_written(Instant now, Duration took) {
  notice_pause(now);
  waited_ = {};
  if (std::exchange(ignores_write_, false)) return;
  recent_ = std::max(took, recent_ * 3 / 4);
  if (is_long(took)) {
    long_writes_ += took;
    if (judge(now, long_writes_)) long_writes_ = {};
    return;
  }
  long_writes_ -= std::min(long_writes_, std::max(took, quick_write_credit));
  if (needs_write(now)) is_slow_ = false;
}

Duration DiskPace::stall_time() const {
  return std::clamp(times_the_peers * peers_.value_or(Duration{0}), timeout_, 4 * timeout_);
}

}  // namespace naru::broker
