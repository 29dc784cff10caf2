// test/sim/fleet/parts.cpp
#include "test/sim/fleet/parts.hpp"

namespace naru::test {

// A part sees what those before it have configured, and is checked after them.
std::vector<std::unique_ptr<Part>> make_parts(World& world) {
  std::vector<std::unique_ptr<Part>> parts;
  parts.push_back(make_bridged_pi(world));
  parts.push_back(make_gateway(world));
  parts.push_back(make_housekeeping(world));
  parts.push_back(make_retention_check(world));
  parts.push_back(make_trips(world));
  parts.push_back(make_erasure(world));
  parts.push_back(make_sink(world));
  parts.push_back(make_commands(world));
  parts.push_back(make_restores(world));
  parts.push_back(make_wrong_clock(world));
  parts.push_back(make_rentals(world));
  parts.push_back(make_rollouts(world));
  parts.push_back(make_slow_tracker(world));
  parts.push_back(make_sleeping_car(world));
  parts.push_back(make_machine_faults(world));
  parts.push_back(make_status_check(world));
  parts.push_back(make_level_check(world));  // Its check ends the run.
  std::erase(parts, nullptr);
  return parts;
}

}  // namespace naru::test
