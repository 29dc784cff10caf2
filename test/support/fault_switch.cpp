// Lets the programs that link this file plant faults. narud must never link it.

#include "storage/base/fault_switch.hpp"

#include "broker/session/context/planted_fault.hpp"
#include "cluster/membership/settings.hpp"

namespace naru {

template <class Fault>
FaultSwitch<Fault>::FaultSwitch(Fault fault) : fault_(fault) {}

template FaultSwitch<broker::PlantedFault>::FaultSwitch(broker::PlantedFault);
template FaultSwitch<cluster::PlantedFault>::FaultSwitch(cluster::PlantedFault);

}  // namespace naru
