// broker/calls/node_usage.hpp
//
// NodeUsage is the load of one node, as the status and the list of nodes show it.
//
// A value. Any thread.
#pragma once

#include <cstdint>

namespace naru::broker {

struct NodeUsage {
  std::uint64_t disk_percent = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t connections = 0;
  // Of the last few seconds:
  std::uint64_t cpu_percent = 0;  // 100 is one core.
  std::uint64_t sync_us_p99 = 0;  // 0 without a commit.

  // Calls visit(name, value) for each field of the JSON object.
  template <class Visit>
  void each_field(Visit visit) {
    visit("disk_percent", disk_percent);
    visit("memory_bytes", memory_bytes);
    visit("cpu_percent", cpu_percent);
    visit("connections", connections);
    visit("sync_us_p99", sync_us_p99);
  }
};

}  // namespace naru::broker
