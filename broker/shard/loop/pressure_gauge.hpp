// broker/shard/loop/pressure_gauge.hpp
//
// PressureGauge counts the shards of a node that are beyond one bound. Who fills a shard's queue
// is mostly connected to another, so each has to know of all.
//
// Edge: atomics and one mutex, on any thread. Owned by ShardServices; must outlive
// the shards. Bounded by: those who wait for a relief, each of whom sends only so much until then.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "broker/session/context/pressure.hpp"

namespace naru::broker {

class PressureGauge {
 public:
  // on_relief: no shard is beyond the bound any more. On the thread of the last that was.
  explicit PressureGauge(std::function<void()> on_relief) : on_relief_(std::move(on_relief)) {}

  void rise() { ++beyond_; }
  void fall() {
    if (--beyond_ != 0) return;
    ++reliefs_;
    on_relief_();
    let_go();
  }
  // At once, or with the next relief or let_go(), and on the thread of that.
  void after_relief(std::function<void()> then) {
    std::unique_lock lock{mutex_};
    if (beyond_ > 0) return waiting_.push_back(std::move(then));
    lock.unlock();
    then();
  }
  void let_go() {
    std::unique_lock lock{mutex_};
    const auto waiting = std::exchange(waiting_, {});
    lock.unlock();
    for (const auto& then : waiting) then();
  }
  // False once for each reader after a relief, however short: else the floods of one shard could
  // keep the clients of another waiting for ever.
  bool is_on(std::uint32_t& reliefs_seen) const {
    const std::uint32_t reliefs = reliefs_;
    return std::exchange(reliefs_seen, reliefs) == reliefs && beyond_ > 0;
  }

 private:
  const std::function<void()> on_relief_;
  std::atomic<int> beyond_{0};
  std::atomic<std::uint32_t> reliefs_{0};
  std::mutex mutex_;
  std::vector<std::function<void()>> waiting_;
};

struct NodePressure {
  struct Seen {  // By one shard.
    std::uint32_t disk = 0, mail = 0;
  };

  explicit NodePressure(const std::function<void()>& on_relief)
      : disk(on_relief), mail(on_relief) {}
  Pressure read(Seen& seen) const {
    return (disk.is_on(seen.disk) ? on_disk : 0) | (mail.is_on(seen.mail) ? on_mail : 0);
  }
  // For who adds to the queues through no socket of a client, and goes on when it is told.
  void after_relief(bool adds_to_disk, std::function<void()> then) {
    if (!adds_to_disk) return mail.after_relief(std::move(then));
    mail.after_relief([this, then = std::move(then)] { disk.after_relief(then); });
  }

  PressureGauge disk, mail;
};

}  // namespace naru::broker
