// broker/services/commands/command_request.hpp
//
// What may be asked of a device, checked, and how a command is told.
//
// Sans-IO; pure. Lives on any thread. Bounded by the sizes below and the server's limit on bodies.
#pragma once

#include "broker/net/http/json_text.hpp"
#include "broker/session/command/command_reason.hpp"
#include "broker/session/leader/presence.hpp"
#include "storage/base/format_version.hpp"
#include "storage/base/result.hpp"
#include "storage/tables/records.hpp"

namespace naru::broker {

inline constexpr std::size_t command_name_max = 256;
inline constexpr std::size_t command_id_max = 256;
inline constexpr std::size_t command_group_max = 256;
inline constexpr std::uint64_t command_expiry_s_default = 60;
inline constexpr std::uint64_t command_expiry_s_max = 366u * 24 * 3600;
inline constexpr std::uint64_t guard_age_s_default = 60;

struct CommandRequest {
  Bytes name;
  Bytes payload;  // JSON text.
  Bytes id;       // Empty: none was given.
  Bytes group;    // The same.
  std::uint64_t expires_s = command_expiry_s_default;
  std::optional<CommandGuard> guard{};
  std::optional<OfflineChoice> if_offline{};
};

// A guard that has neither max_age_s nor any_age gets `default_age_s`. Pass 0 for the stored form.
Result<CommandRequest> parse_command(BytesView body,
                                     std::uint64_t default_age_s = guard_age_s_default);
// Rewrites a request into the stored form, which campaigns keep and send to other nodes. That form
// has no any_age, which release 0.5.0 refuses: a guard without max_age_s accepts any age.
// REQUIRES: `parsed` is the result of parse_command() for `command`.
void to_stored_form(Json& command, const CommandRequest& parsed);

inline constexpr const char* commands_are_off =
    "commands are turned off; remove 'commands false' from the configuration and restart";
inline constexpr const char* expiry_is_cut =
    "the token ends before expires_s has passed, and its commands expire with it";

Bytes new_command_id();
// The command expires with its sender at the latest. The caller sets the device, and the id if the
// request has none.
NewCommand new_command(const CommandRequest& request, const CommandSender& sender, WallMillis wall,
                       StoreMillis now);

// Fails if the command cannot be stored at this format version.
Result<void> check_format(const CommandRequest& request, FormatVersion version);

// Both become levels of topics, so neither may hold what has a meaning there.
Result<void> check_device(BytesView device);
Result<void> check_command_id(BytesView id);

// `reason` is that of CommandDelays::find().
Json command_json(const storage::CommandRow& row, const CommandSender& sender = {},
                  CommandReason reason = CommandReason::none);
// Adds `sender` and `token_id` where they are known, and `chosen_id` where it differs from `id`.
void add_sender(Json& json, const CommandSender& sender, BytesView id);

}  // namespace naru::broker
