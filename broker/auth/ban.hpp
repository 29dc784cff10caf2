// broker/auth/ban.hpp
//
// A Ban keeps a client id, a user or a range of addresses from connecting over MQTT. It is stored
// in the record set under its key, such as "address/10.0.0.0/8", with the other fields as JSON.
//
// No IO. Values. A stored format.
#pragma once

#include <optional>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct BanTarget {
  enum class Kind : std::uint8_t { client, user, address };
  Kind kind = Kind::client;
  Bytes value;  // An address range has its canonical form.

  // Returns an error that names the remedy if the kind or the value cannot be banned.
  static Result<BanTarget> parse(BytesView kind, BytesView value);
  static Result<BanTarget> parse_key(BytesView key);

  BytesView kind_name() const;
  Bytes key() const { return Bytes{kind_name()} + '/' + value; }
  bool operator==(const BanTarget&) const = default;
};

struct Ban {
  BanTarget target;
  Bytes reason{};
  WallMillis created_at = 0;
  WallMillis expires_at = 0;  // 0: never.
  // Set in the ban of a flapping client id, which must not reach another user's device with that
  // id. It is the authenticated user, or empty for the clients without one.
  std::optional<Bytes> only_user{};

  bool has_expired(WallMillis now) const { return expires_at != 0 && expires_at <= now; }
  bool operator==(const Ban&) const = default;
};

Bytes encode_ban(const Ban& ban);
// Returns nothing if the key or the record is malformed.
std::optional<Ban> decode_ban(BytesView key, BytesView record);
// Returns the cause of a refusal, for the operator.
Bytes describe_ban(const Ban& ban);

}  // namespace naru::broker
