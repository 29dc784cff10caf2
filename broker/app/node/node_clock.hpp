// broker/app/node/node_clock.hpp
//
// NodeClock is the system's clock together with store time. Store time continues from the value
// in the store and follows the monotonic clock, so setting the wall clock expires nothing.
//
// Any thread, after start(). Owned by Node.
#pragma once

#include "broker/app/store/node_store.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class NodeClock {
 public:
  explicit NodeClock(const NodeStore& store) : store_(store) {}

  void start() { started_ = system_.now(); }

  const Clock& system() const { return system_; }
  Instant now() const { return system_.now(); }
  WallMillis wall() const { return system_.wall(); }
  Duration uptime() const { return now() - started_; }
  StoreMillis store_now() const {
    return store_.store_base + static_cast<StoreMillis>(uptime().count() / 1000);
  }

 private:
  const NodeStore& store_;
  SystemClock system_;
  Instant started_;
};

}  // namespace naru::broker
