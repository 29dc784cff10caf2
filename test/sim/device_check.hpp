// test/sim/device_check.hpp
//
// Presence, command events and device state in a simulation, and what must be true of them at its
// end.
//
// No IO. One thread. Bounded by what the stores hold.
#pragma once

#include <string>
#include <vector>

#include "storage/kv/kv_store.hpp"
#include "test/sim/sim_node_options.hpp"
#include "test/support/claims.hpp"

namespace naru::test {

// The other seeds keep the paths on which a clean session writes nothing.
inline bool has_devices(std::uint64_t seed) { return seed % 4 == 2; }
// Also adds rules that put the messages to load/N/1 into a stream and the state of device N.
void turn_devices_on(SimNodeOptions& options);

// Every device with an acknowledged message has a state. If `has_all_events`, each device's events
// alternate between connected and disconnected; a full disk leaves some out. Of two alerts with
// opposite conditions, exactly one is open after each report.
std::vector<std::string> check_devices(const std::vector<const storage::KvStore*>& stores,
                                       const Timeline& run, bool has_all_events);

}  // namespace naru::test
