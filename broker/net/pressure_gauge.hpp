// broker/net/pressure_gauge.hpp
//
// PressureGauge counts the shards of a node that are beyond one bound. Who fills a shard's queue
// is mostly connected to another, so each has to know of all.
//
// Edge: atomics, on any thread. Owned by NodePressure, and that by Node; must outlive the shards.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "broker/session/pressure.hpp"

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

  PressureGauge disk, mail;
};

}  // namespace naru::broker
