// test/sim/fleet/parts.hpp
//
// The makers of all parts. Each returns null if the world's seed does not choose its part.
#pragma once

#include "test/sim/fleet/world.hpp"

namespace naru::test {

std::unique_ptr<Part> make_bridged_pi(World& world);
std::unique_ptr<Part> make_commands(World& world);
std::unique_ptr<Part> make_gateway(World& world);
inline constexpr BytesView sink_name = "main";

std::unique_ptr<Part> make_housekeeping(World& world);
std::unique_ptr<Part> make_retention_check(World& world);
std::unique_ptr<Part> make_trips(World& world);
std::unique_ptr<Part> make_erasure(World& world);
std::unique_ptr<Part> make_sink(World& world);
std::unique_ptr<Part> make_restores(World& world);
std::unique_ptr<Part> make_wrong_clock(World& world);
std::unique_ptr<Part> make_rentals(World& world);
std::unique_ptr<Part> make_rollouts(World& world);
std::unique_ptr<Part> make_slow_tracker(World& world);
std::unique_ptr<Part> make_sleeping_car(World& world);
std::unique_ptr<Part> make_machine_faults(World& world);
std::unique_ptr<Part> make_status_check(World& world);
std::unique_ptr<Part> make_level_check(World& world);

}  // namespace naru::test
