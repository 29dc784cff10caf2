// broker/session/command/command_grant.hpp
//
// A CommandGrant lets one MQTT user send commands by publishing. Nothing else does: no ACL, token
// or service can stand in for it.
//
// No IO. Values, which a reload replaces whole.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "broker/mqtt/device_pattern.hpp"

namespace naru::broker {

// Stands for the clients of this machine that have no authenticated user name.
inline constexpr BytesView local_user = "$local";

// The name becomes a level of the user's state topics, and a part of the command's `sender`.
inline bool is_grantable_user(BytesView user) {
  constexpr std::size_t bytes_max = 200;
  return !user.empty() && user.size() <= bytes_max && !user.starts_with('$') &&
         mqtt::valid_utf8(user) && user.find_first_of("/+#") == BytesView::npos;
}

struct CommandGrant {
  Bytes user;
  std::vector<Bytes> devices;   // Patterns; empty for all devices.
  std::vector<Bytes> commands;  // Empty for all names, and then for all groups.
  std::vector<Bytes> groups;
};

struct CommandGrants {
  std::vector<CommandGrant> grants;
  std::vector<std::uint16_t> local_listeners;  // Those that only this machine can reach.

  bool has_user(BytesView user) const {
    return std::ranges::count(grants, user, &CommandGrant::user) != 0;
  }
  // Returns null if no grant covers the command. It prefers a grant without command names.
  const CommandGrant* find(BytesView user, BytesView device, BytesView name,
                           BytesView group) const {
    const CommandGrant* found = nullptr;
    for (const CommandGrant& each : grants) {
      if (each.user != user || (!each.devices.empty() && !matches_any_device(each.devices, device)))
        continue;
      if (each.commands.empty()) return &each;
      if (std::ranges::count(each.commands, name) != 0 &&
          (group.empty() || std::ranges::count(each.groups, group) != 0))
        found = &each;
    }
    return found;
  }
};

}  // namespace naru::broker
