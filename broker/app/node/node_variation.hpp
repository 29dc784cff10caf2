// broker/app/node/node_variation.hpp
//
// NodeVariation is how a test build or a restore drill differs from an ordinary node.
//
// A value, given to Node's constructor. Lives on any thread.
#pragma once

#include <cstdint>
#include <memory>

#include "storage/base/fault_switch.hpp"

namespace naru::broker {

enum class PlantedFault : std::uint8_t;  // broker/session/context/planted_fault.hpp

struct NodeVariation {
  std::shared_ptr<void> file_system;  // Loses what was not synced; empty: the machine's.
  FaultSwitch<PlantedFault> planted;
  bool is_drill = false;  // Set by --drill: no sink, source or bridge starts.
};

}  // namespace naru::broker
