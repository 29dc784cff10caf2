// broker/auth/token_role.cpp
#include "broker/auth/token_role.hpp"

#include <nlohmann/json.hpp>

#include "broker/auth/claim_path.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

Role mapped_role(BytesView value, const std::vector<std::string>& role_map) {
  if (role_map.empty()) return parse_role(value).value_or(Role::none);
  Role highest = Role::none;
  for (const std::string& line : role_map) {
    const RoleMapping mapping = split_role_mapping(line);
    if (mapping.value != value) continue;
    highest = std::max(highest, parse_role(mapping.role).value_or(Role::none));
  }
  return highest;
}

// Only scopes are separated by spaces (RFC 6749, 3.3). The group "former admin" is not "admin".
Role role_in(const nlohmann::json& value, const ApiClaimOptions& options) {
  if (!value.is_string()) return Role::none;
  BytesView text = value.get_ref<const Bytes&>();
  if (options.jwt_role_claim != "scope" && options.jwt_role_claim != "scp") {
    return mapped_role(text, options.jwt_role_map);
  }
  Role highest = Role::none;
  while (!text.empty()) {
    highest = std::max(highest, mapped_role(take_until(text, ' '), options.jwt_role_map));
  }
  return highest;
}

}  // namespace

Bytes devices_claim_of(const ApiClaimOptions& options) {
  return options.jwt_devices_claim.empty() ? "naru_devices" : options.jwt_devices_claim;
}

TokenRole read_token_role(const nlohmann::json& claims, const ApiClaimOptions& options) {
  TokenRole found;
  if (const auto* const roles = find_claim(claims, options.jwt_role_claim)) {
    found.role = role_in(*roles, options);
    if (roles->is_array()) {
      for (const auto& each : *roles) found.role = std::max(found.role, role_in(each, options));
    }
  }
  const bool needs_pattern = !options.jwt_devices_claim.empty();
  const auto* const devices = find_claim(claims, devices_claim_of(options));
  if (devices == nullptr) {
    found.has_no_devices = needs_pattern;
    return found;
  }
  if (devices->is_string()) found.devices = devices->get<Bytes>();
  found.has_invalid_pattern = !is_device_pattern(found.devices);
  // Every token then has a pattern, and some must be able to make calls about the whole fleet.
  if (needs_pattern && found.devices == "*") found.devices.clear();
  return found;
}

}  // namespace naru::broker
