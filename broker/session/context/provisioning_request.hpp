// broker/session/context/provisioning_request.hpp
//
// A client's request for a certificate, and its response. Neither is a message: they are not
// routed, stored or logged. The request goes from the connection to the device CA, and the response
// goes to that connection alone.
//
// No IO. Values.
#pragma once

#include "broker/session/context/fleet_settings.hpp"
#include "broker/session/hop/hop_values.hpp"

namespace naru::broker {

inline constexpr std::size_t provisioning_topic_bytes = 256, provisioning_payload_bytes = 8'192;

struct ProvisioningRequest {
  ConnectionId connection = 0;
  Bytes credential;  // Its id; empty if the client has none of the device CA.
  Bytes topic;
  Bytes payload;  // Cut one byte after its limit.
};

struct ProvisioningResponse {
  Bytes topic, payload;
};

}  // namespace naru::broker
