// broker/bridge/bridge_schedule.hpp
//
// BridgeSchedule decides how long a bridge waits before its next attempt, and when a lazy bridge
// has been idle for long enough.
//
// No IO. Owned by BridgeCore, whose settings outlive it.
#pragma once

#include <optional>

#include "broker/bridge/bridge_settings.hpp"
#include "storage/base/back_off.hpp"

namespace naru::broker {

class BridgeSchedule {
 public:
  explicit BridgeSchedule(const BridgeTiming& timing)
      : timing_(timing), back_off_(timing.restart_base, timing.restart_most) {}

  void on_connected(Instant now) { connected_at_ = active_at_ = now; }
  void on_traffic(Instant now) { active_at_ = now; }
  // Returns the pause after a connection or an attempt has ended.
  Duration on_lost(Instant now, Rng& rng) {
    if (connected_at_ && now - *connected_at_ >= timing_.stable_after) back_off_.reset();
    connected_at_.reset();
    return back_off_.next(rng);
  }
  Instant idle_deadline() const {
    return timing_.lazy ? active_at_ + timing_.idle_timeout : Instant::never();
  }

 private:
  const BridgeTiming& timing_;
  BackOff back_off_;
  std::optional<Instant> connected_at_;
  Instant active_at_;
};

}  // namespace naru::broker
