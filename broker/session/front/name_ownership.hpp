// broker/session/front/name_ownership.hpp
//
// Keeps a client from using the name of another device as its client id or user name.
//
// No IO. Used on the shard of the connection.
#pragma once

#include "broker/session/context/device_names.hpp"
#include "broker/session/front/connection.hpp"

namespace naru::broker {

// Returns the client id, or the device's name if the client is a further program of a device.
BytesView device_name_of(const FleetSettings& fleet, const Connection& c);
// Returns why the client must not have its client id or user name, or an empty string.
BytesView find_name_conflict(const FleetSettings& fleet, const Gate& gate, const Connection& c);
// Returns the start of the id that the broker assigns to the client. See https_client_id.hpp.
Bytes choose_id_prefix(const FleetSettings& fleet, const Gate& gate, const Connection& c);

}  // namespace naru::broker
