// broker/shard/loop/connection_log.hpp
//
// Writes into the log which clients have come in and which have gone.
//
// Edge. Any thread; nothing is kept.
#pragma once

#include <vector>

#include "broker/session/context/connection_change.hpp"

namespace naru::broker {

void log_connection_changes(const std::vector<ConnectionChange>& changes);

}  // namespace naru::broker
