// broker/session/context/device_names.hpp
//
// Says which device a client id belongs to. A device's further programs use its name followed by a
// clientid_suffix. A name of the device CA belongs to its certificates, also to revoked ones.
//
// No IO. Any thread.
#pragma once

#include "broker/session/context/fleet_settings.hpp"

namespace naru::broker {

// Returns the client id without the longest clientid_suffix that it ends with.
BytesView strip_program_suffix(const FleetSettings& fleet, BytesView client_id);
// Returns true if the client id is the device's name followed by a clientid_suffix.
bool is_program_of(const FleetSettings& fleet, BytesView client_id, BytesView device);
// Returns the device of the device CA that owns the client id, or an empty string.
BytesView certified_owner(const FleetSettings& fleet, BytesView client_id);
// Returns the device whose program has the client id, or else that id.
BytesView device_of_client(const FleetSettings& fleet, BytesView client_id);

}  // namespace naru::broker
