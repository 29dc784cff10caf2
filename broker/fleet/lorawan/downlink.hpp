// broker/fleet/lorawan/downlink.hpp
//
// Turns a command of the ledger into ChirpStack's DownlinkCommand.
//
// Pure functions. Any thread.
#pragma once

#include "broker/session/command/command_gate.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

// Returns the UUID of the command's item in ChirpStack's queue. It must not change between
// releases, because acknowledgements name it.
Bytes downlink_id(const storage::CommandRow& command);

// The command's payload must have `fPort` and either `data` or `object`, and may have `confirmed`.
// ChirpStack would only log a wrong one.
Result<void> check_downlink(const storage::CommandRow& command);
// REQUIRES: check_downlink() accepts the command.
Bytes downlink_json(const verdict::Send& send);
// Returns false if the device is not asked to acknowledge the downlink.
bool is_confirmed(const storage::CommandRow& command);

}  // namespace naru::broker
