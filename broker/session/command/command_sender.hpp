// broker/session/command/command_sender.hpp
//
// CommandSender names the caller that created a command or a campaign. LimitedTokens is a node's
// knowledge of the API tokens that are limited to command names.
//
// No IO. Values.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <variant>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/snapshot_map.hpp"

namespace naru::broker {

// The client that has sent a command by publishing. Its fields are a stored format.
struct MqttSender {
  Bytes user;  // As a CommandGrant names it.
  Bytes client_id;
  Bytes identity;             // The user name that ACLs go by.
  Bytes response_topic{};     // Empty if it has none.
  Bytes correlation_data{};   // Likewise.
  bool has_password = false;  // Set if the broker had a password of the user, who can be deleted.

  template <class Archive>
  void fields(Archive& a) {
    a(user, client_id, identity, response_topic, correlation_data, has_password);
  }
};

// Its fields are a stored format.
struct CommandSender {
  Bytes name{};      // As in the audit stream, such as "token:backend". Empty if it is not known.
  Bytes token_id{};  // Distinguishes API tokens of one name. An MQTT sender has one too.
  bool is_limited = false;  // Set for a token that is limited to command names, and with `mqtt`.
  // The next two are 0 unless `is_limited` is set.
  std::uint64_t records_version = 0;  // A version of the record set that has the token.
  WallMillis ends_at = 0;             // No command outlives this time. 0 if there is no such time.
  std::optional<MqttSender> mqtt{};   // It has a row of its own.

  template <class Archive>
  void fields(Archive& a) {
    a(name, token_id, is_limited, records_version, ends_at);
  }
};

// Returns the id that a limited token has chosen, which is the stored one without "-TOKEN_ID".
// Returns an empty string if the stored id has no such suffix.
inline BytesView chosen_id(const CommandSender& sender, BytesView stored) {
  if (!sender.is_limited || !stored.ends_with("-" + sender.token_id)) return {};
  return stored.substr(0, stored.size() - sender.token_id.size() - 1);
}

struct LimitedTokens {
  using Ids = SnapshotMap<Bytes, std::monostate>;

  std::shared_ptr<const Ids> ids{};   // Null until the node has read the record set.
  std::uint64_t records_version = 0;  // The version at which `ids` is complete.
  StoreMillis trusted_until = 0;      // From this time on, one of `ids` may have been revoked.
};

}  // namespace naru::broker
