// broker/session/front/ban_check.hpp
//
// BanCheck refuses and disconnects banned clients. A refusal comes before the client's lane learns
// of the connection, so it cannot take over or clean a session. This broker's own bridges and the
// clients of its API are exempt.
//
// No IO. Used on one shard. It has no state, so a part of the front makes one where it needs it.
#pragma once

#include "broker/session/front/disconnector.hpp"

namespace naru::broker {

class BanCheck {
 public:
  BanCheck(FrontContext& context, Disconnector& disconnector, const Gate& gate)
      : context_(context), disconnector_(disconnector), gate_(gate) {}

  // Each returns true if it has rejected the client. The first goes by the names in CONNECT, so
  // that a banned client can neither try passwords nor cause the work of checking them.
  bool rejects_claimed(Connection& c, const mqtt::Connect& connect);
  // After authentication, which may have given the client other names, or taken long.
  bool rejects_authenticated(Connection& c);
  // Disconnects the accepted clients to which one of these bans applies.
  void disconnect_banned(const BanList& bans);
  // Returns the number of connections that disconnect_banned() would end.
  std::uint64_t count_banned(const BanList& bans) const;
  // Returns the cause for which a client with these names would be refused, or an empty string.
  // Bans of addresses are not considered.
  Bytes find_cause_by_name(BytesView client_id, BytesView user) const;

 private:
  BytesView banned_id_of(const Connection& c, BytesView client_id, BytesView user) const;
  // Returns the cause, or an empty string. REQUIRES: the client is authenticated.
  Bytes find_cause(const BanList& bans, const Connection& c) const;
  void reject(Connection& c, BytesView cause);

  FrontContext& context_;
  Disconnector& disconnector_;
  const Gate& gate_;
};

}  // namespace naru::broker
