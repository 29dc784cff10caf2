// broker/session/command/command_reason.hpp
//
// CommandReason says why a command waits, or why the broker has ended it. Its name is the command's
// `reason_code`, on which programs rely.
//
// No IO. Any thread. A command's result stores a reason as its sentence, so those never change.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/base/bytes.hpp"

namespace naru::broker {

enum class CommandReason : std::uint8_t {
  none,  // Nothing delays the command, or its device has decided the final state.
  // A command waits for one of these, and can expire with it.
  offline,
  not_subscribed,
  blocked,
  unacknowledged,
  no_reply,
  unreadable_reply,
  waiting_for_guard,
  waiting_for_mapping,
  not_transmitted,
  held,
  paused,
  sender_unconfirmed,
  reports_refused,
  // These only end a command.
  guard_failed,
  undeliverable,
  requested,
  newer_command,
  already_sent,
  token_revoked,
  grant_removed,
  device_erased,
};

inline constexpr std::size_t command_reason_count =
    static_cast<std::size_t>(CommandReason::device_erased) + 1;

// Both return an empty string for `none`.
std::string_view name(CommandReason reason);
std::string_view sentence(CommandReason reason);

// What a device protocol knows about an open command.
struct CommandDelay {
  CommandReason reason = CommandReason::none;
  Bytes text{};  // A sentence that is more exact than that of the reason.
};

}  // namespace naru::broker
