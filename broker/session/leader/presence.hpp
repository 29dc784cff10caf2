// broker/session/leader/presence.hpp
//
// Presence is what a lane's leader knows of a client that is connected now, clean or not; and
// NewCommand what the API asks it to carry to a device.
//
// Sans-IO values. Owned by LaneClients, one Presence a client id; lost with the process, because
// connections are, too.
#pragma once

#include <memory>

#include "broker/session/command/command_guard.hpp"
#include "broker/session/command/command_sender.hpp"
#include "broker/session/command/offline_choice.hpp"
#include "broker/session/hop/hop_values.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/keyed_set.hpp"

namespace naru::broker {

struct Presence {
  Bytes client_id;
  ConnectionId connection = 0;
  std::uint64_t epoch = 0;
  std::uint16_t keep_alive_s = 0;
  std::uint16_t window = 0;
  std::uint8_t protocol = 4;  // As in storage::SessionRow.
  bool clean_start = true;
  WallMillis connected_at = 0;
  Bytes address, identity;
  // Unfinished deliveries that are not in the queue: of an earlier leader, or from a bridge.
  std::uint16_t orphans = 0;
  bool takes_commands = false;  // Set when a clean session has subscribed to its commands.
  bool has_resent = false;      // Set when the connection has got its unanswered commands.
  bool is_held = false;         // Set when its front begins to withhold its acknowledgements.
};

using PresenceSet = KeyedSet<std::unique_ptr<Presence>, &Presence::client_id>;

struct NewCommand {
  Bytes device, id, name, payload;
  Bytes group;  // Takes the place of those that are open in it; empty: none.
  WallMillis expires_wall = 0;
  StoreMillis expires_at = 0;
  std::optional<CommandGuard> guard{};
  CommandSender sender{};
  std::optional<OfflineChoice> if_offline{};  // Empty for the default of its kind.
};

}  // namespace naru::broker
