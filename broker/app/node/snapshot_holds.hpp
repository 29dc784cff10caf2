// broker/app/node/snapshot_holds.hpp
//
// The file hold_commands in the data directory does for a disk snapshot what the option
// --hold-commands does for a restore.
//
// File IO, on the thread that starts the node.
#pragma once

#include <string>

#include "broker/app/store/node_store.hpp"
#include "broker/session/state/recovery.hpp"

namespace naru::broker {

// If the file exists, holds the open commands and campaigns, and adds that to the first rows.
Result<void> hold_commands_if_asked(const std::string& data_directory, const RecoveryTarget& target,
                                    NodeStore& store, WallMillis now);
// Call when the first rows are synced.
void remove_hold_request(const std::string& data_directory);

}  // namespace naru::broker
