// broker/auth/token_role.hpp
//
// TokenRole is the API role and the device pattern that the claims of a JWT give. The API and the
// MQTT listeners both go by it.
//
// No IO. A value. Any thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "broker/auth/api_claim_options.hpp"
#include "broker/auth/role.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct TokenRole {
  Role role = Role::none;
  Bytes devices{};                   // A pattern; empty if the JWT is not limited to devices.
  bool has_no_devices = false;       // Set if the JWT lacks the claim of jwt_devices_claim.
  bool has_invalid_pattern = false;  // Set if the claim is not a device pattern.

  // Returns true if the API lets the JWT publish, which needs the whole fleet.
  bool may_publish() const { return role >= Role::commander && devices.empty(); }
};

// Returns the name of the claim that has the device pattern.
Bytes devices_claim_of(const ApiClaimOptions& options);
TokenRole read_token_role(const nlohmann::json& claims, const ApiClaimOptions& options);

}  // namespace naru::broker
