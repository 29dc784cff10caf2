// broker/app/cluster/restart_signal.hpp
#pragma once

#include <csignal>

namespace naru::broker {

// Makes narud read its configuration and start its node again, within the same process. A node
// sends it to itself, and `naru cluster create` and `naru cluster join` send it too.
inline int restart_signal() { return SIGRTMIN + 1; }

}  // namespace naru::broker
