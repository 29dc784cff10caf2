// Lets the programs that link this file plant faults. narud must never link it.

#include "storage/base/fault_switch.hpp"

#include "broker/bridge/bridge_settings.hpp"
#include "broker/session/context/planted_fault.hpp"
#include "broker/sink/sink_driver.hpp"
#include "cluster/membership/settings.hpp"
#include "cluster/raft/settings.hpp"

namespace naru {

template <class Fault>
FaultSwitch<Fault>::FaultSwitch(Fault fault) : fault_(fault) {}

template FaultSwitch<broker::PlantedFault>::FaultSwitch(broker::PlantedFault);
template FaultSwitch<broker::SinkFault>::FaultSwitch(broker::SinkFault);
template FaultSwitch<broker::PlantedBridgeFault>::FaultSwitch(broker::PlantedBridgeFault);
template FaultSwitch<cluster::PlantedFault>::FaultSwitch(cluster::PlantedFault);
template FaultSwitch<cluster::raft::Fault>::FaultSwitch(cluster::raft::Fault);

}  // namespace naru
