// broker/auth/role.hpp
//
// The roles of the API. Each permits what the roles before it permit.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace naru::broker {

enum class Role : std::uint8_t {
  none,  // Of a route: it needs no credential. Of a JWT: it names no role.
  viewer,
  commander,
  operate,  // Its name is "operator".
  admin,
  peer,  // Only another node of the cluster has it.
};

inline constexpr std::array<std::string_view, 6> role_names = {"none",     "viewer", "commander",
                                                               "operator", "admin",  "peer"};

constexpr std::string_view name_of(Role role) { return role_names[static_cast<std::size_t>(role)]; }

// Returns only a role that a credential can have.
constexpr std::optional<Role> parse_role(std::string_view name) {
  for (const Role role : {Role::viewer, Role::commander, Role::operate, Role::admin}) {
    if (name == name_of(role)) return role;
  }
  return std::nullopt;
}

}  // namespace naru::broker
