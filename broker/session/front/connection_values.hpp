// broker/session/front/connection_values.hpp
//
// What lanes are told about a connection; and what rules of an acl_file are: its names, what its
// credentials say, and what a service has said of it.
//
// Sans-IO. On the shard of the connection. Bounded by policy_values.hpp: of a certificate only the
// fields are kept that the rules name at the moment; the claims of a token are kept as long as the
// connection, because a reload may name others and the token is gone.
#pragma once

#include "broker/session/front/connection.hpp"

namespace naru::broker {

// Views of the connection's own; valid until it changes.
AclSubject subject_of(const Connection& c);
// Over HTTPS a client gets an assigned id, so that it does not take over its own MQTT session. So
// does a claim, which many devices share. A device of the device CA has its name as its id.
inline ClientIdRule client_ids_of(const Gate& gate, const Connection& c) {
  const bool is_https = c.peer.names && c.peer.names->is_https;
  if (is_https || c.access.is_claim()) return {};
  ClientIdRule rule = gate.client_ids(c.peer.listener);
  if (c.access.device() != nullptr) rule.from = ClientIdRule::From::user;
  return rule;
}
// Returns the authenticated user name of a client that publishes its own messages, or else an empty
// string. A bridge and an HTTPS request pass on the messages of others.
BytesView own_user_of(const Connection& c);
// Returns the name by which a CommandGrant can know the client, or an empty string.
BytesView granted_user_of(const FleetSettings& fleet, const Connection& c);
// Returns false if the claim `acl` of the client's token denies the topic.
bool token_allows(const Connection& c, Access access, BytesView topic);
// Where its messages go and its filters point. here: the front's.
Route route_of(const Connection& c, Place here);
hop::Attach attach_of(const Connection& c);  // But for its will.
// What acl_http_url has said of it; null: it has not been asked, or that is forgotten.
const KnownRight* find_right(const Connection& c, Access access, BytesView topic);
// After its rules or its token have changed. claims: of its token.
void learn_claims(Connection& c, const NamedValues& claims);
void learn_certificate(Connection& c);
// What its rules name, and what that is for it; empty: it has none.
std::vector<std::pair<Bytes, Bytes>> named_values(const Connection& c);

}  // namespace naru::broker
