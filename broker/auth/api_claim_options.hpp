// broker/auth/api_claim_options.hpp
//
// ApiClaimOptions says which claims of a JWT give its permissions in the HTTP API.
//
// No IO. A value, part of AccessConfig and of TokenRule.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "storage/base/options.hpp"

namespace naru::broker {

struct ApiClaimOptions {
  std::string jwt_role_claim;
  std::vector<std::string> jwt_role_map;  // Empty if the claim has the names of Naru's roles.
  std::string jwt_devices_claim;          // Empty if the device pattern is optional.

  bool operator==(const ApiClaimOptions&) const = default;
};

struct RoleMapping {
  std::string_view role, value;
};

// Splits "ROLE VALUE", a line of jwt_role_map. The value can contain spaces.
inline RoleMapping split_role_mapping(std::string_view line) {
  const std::size_t space = std::min(line.find_first_of(" \t"), line.size());
  return {line.substr(0, space), trim(line.substr(space))};
}

}  // namespace naru::broker
