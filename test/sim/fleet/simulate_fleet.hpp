// test/sim/fleet/simulate_fleet.hpp
//
// Runs one seed of `naru_sim --fleet`; see world.hpp.
#pragma once

#include "test/sim/simulation.hpp"

namespace naru::test {

SimResult simulate_fleet(const SimOptions& options);

}  // namespace naru::test
