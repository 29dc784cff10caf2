// broker/auth/ban.cpp
#include "broker/auth/ban.hpp"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/mqtt/topics.hpp"
#include "broker/text/format_utc.hpp"
#include "broker/text/ip_address.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

// In the order of BanTarget::Kind.
constexpr std::array<BytesView, 3> ban_kind_names{"client", "user", "address"};
constexpr std::size_t quoted_bytes_max = 80;

Result<BanTarget> parse_banned_range(BytesView text) {
  const Bytes quoted = "'" + Bytes{text.substr(0, quoted_bytes_max)} + "'";
  const std::optional<IpRange> range = IpRange::parse(text);
  if (!range) {
    return Error{Errc::invalid, quoted +
                                    " is not a valid address or range; write it like 192.0.2.7, "
                                    "192.0.2.0/24 or 2001:db8::/32, without a port, and begin a "
                                    "range at its first address"};
  }
  if (range->is_everything()) {
    return Error{Errc::invalid, quoted + " would ban every client; give a smaller range"};
  }
  return BanTarget{BanTarget::Kind::address, range->text()};
}

}  // namespace

Result<BanTarget> BanTarget::parse(BytesView kind, BytesView value) {
  const auto* const named = std::ranges::find(ban_kind_names, kind);
  if (named == ban_kind_names.end()) {
    return Error{Errc::invalid, "'" + Bytes{kind.substr(0, quoted_bytes_max)} +
                                    "' is not a kind of ban; use client, user or address"};
  }
  const auto parsed = static_cast<Kind>(named - ban_kind_names.begin());
  if (parsed == Kind::address) return parse_banned_range(value);
  if (value.empty() || value.size() > limits::client_id_bytes || !mqtt::valid_utf8(value))
    return Error{Errc::invalid, "a banned client id or user must be 1 to 1024 bytes of UTF-8"};
  return BanTarget{parsed, Bytes{value}};
}

Result<BanTarget> BanTarget::parse_key(BytesView key) {
  const BytesView kind = take_until(key, '/');
  return parse(kind, key);
}

BytesView BanTarget::kind_name() const { return ban_kind_names[static_cast<std::size_t>(kind)]; }

Bytes encode_ban(const Ban& ban) {
  nlohmann::json record{
      {"reason", ban.reason}, {"created_at", ban.created_at}, {"expires_at", ban.expires_at}};
  if (ban.only_user) record["only_user"] = *ban.only_user;
  return record.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::optional<Ban> decode_ban(BytesView key, BytesView record) {
  auto target = BanTarget::parse_key(key);
  nlohmann::json fields = nlohmann::json::parse(record, nullptr, false);
  if (!target || !fields.is_object() || !fields["reason"].is_string() ||
      !fields["created_at"].is_number_unsigned() || !fields["expires_at"].is_number_unsigned()) {
    return std::nullopt;
  }
  Ban ban{std::move(*target), fields["reason"].get<Bytes>(), fields["created_at"].get<WallMillis>(),
          fields["expires_at"].get<WallMillis>()};
  if (fields["only_user"].is_string()) ban.only_user = fields["only_user"].get<Bytes>();
  return ban;
}

Bytes describe_ban(const Ban& ban) {
  Bytes text = ban.target.kind == BanTarget::Kind::client ? "the client id"
               : ban.target.kind == BanTarget::Kind::user ? "the user"
                                                          : "the address " + ban.target.value;
  text += " is banned";
  if (ban.expires_at != 0) text += format_utc(" until %Y-%m-%dT%H:%M:%SZ", ban.expires_at);
  return ban.reason.empty() ? text : text + " (" + ban.reason + ")";
}

}  // namespace naru::broker
