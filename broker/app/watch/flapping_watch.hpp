// broker/app/watch/flapping_watch.hpp
//
// FlappingWatch turns the clients that reconnect all the time into warnings, and logs new ones.
//
// Used on shard 0. Owned by NodeStatus. Bounded by the ReconnectTracker of each shard.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "broker/session/leader/reconnect_tracker.hpp"

namespace naru::broker {

class FlappingWatch {
 public:
  // Call every few seconds, with the clients of all shards, the worst first.
  void update(const std::vector<FlappingClient>& clients);
  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  std::vector<std::string> warnings_;
  std::set<Bytes> logged_;  // An id stays here until it stops flapping.
};

}  // namespace naru::broker
