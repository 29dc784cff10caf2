#include "broker/session/front/connection_values.hpp"

#include "broker/session/command/command_grant.hpp"

#include <algorithm>

namespace naru::broker {

namespace {

using Source = PolicyVariable::Source;

template <class Visit>
void each_variable(const Connection& c, Visit&& visit) {
  for (const Acl* const acl : {static_cast<const Acl*>(c.access.acl.get()), c.access.token_acl()}) {
    if (acl != nullptr) std::ranges::for_each(acl->variables(), visit);
  }
}

PolicyValues& values_of(Connection& c) {
  auto& values = c.access.grants().values;
  if (!values) values = std::make_unique<PolicyValues>();
  return *values;
}

}  // namespace

AclSubject subject_of(const Connection& c) {
  return {c.identity, c.client_id, c.access.granted ? c.access.granted->values.get() : nullptr};
}

namespace {

bool speaks_for_itself(const Connection& c) {
  const bool is_https = c.peer.names && c.peer.names->is_https;
  return !c.peer.own_bridge && !c.handshake.is_bridge && !is_https && !c.access.is_claim();
}

}  // namespace

BytesView own_user_of(const Connection& c) {
  return speaks_for_itself(c) && c.access.is_verified() ? BytesView{c.identity} : BytesView{};
}

BytesView granted_user_of(const FleetSettings& fleet, const Connection& c) {
  if (!fleet.command_grants || !speaks_for_itself(c)) return {};
  if (const BytesView user = own_user_of(c); !user.empty())
    return is_grantable_user(user) ? user : BytesView{};
  const bool is_local =
      std::ranges::count(fleet.command_grants->local_listeners, c.peer.listener) != 0;
  return is_local ? local_user : BytesView{};
}

bool token_allows(const Connection& c, Access access, BytesView topic) {
  const Acl* const acl = c.access.token_acl();
  return acl == nullptr || acl->check(subject_of(c), access, topic).allowed;
}

Route route_of(const Connection& c, Place here) {
  if (c.session != 0) return {c.session, 0, c.lane, Route::Kind::session, 0};
  return {c.id, 0, here, Route::Kind::connection, 0};
}

hop::Attach attach_of(const Connection& c) {
  hop::Attach attach;
  attach.connection = c.id;
  attach.client_id = c.client_id;
  attach.identity = c.identity;
  attach.address = c.peer.address;
  attach.protocol = static_cast<std::uint8_t>(c.version);
  if (!c.identity.empty() && !c.access.is_verified()) attach.protocol |= storage::unverified_user;
  attach.clean_start = c.handshake.clean_start;
  // The lane knows the limit, also when it is another one; a client of 3.x has heard of none.
  const bool is_told = c.version == mqtt::Version::v5;
  attach.expiry_s = is_told ? c.handshake.granted_expiry_s : c.handshake.requested_expiry_s;
  attach.receive_maximum = c.handshake.receive_maximum;
  attach.keep_alive_s = c.handshake.keep_alive_s;
  return attach;
}

const KnownRight* find_right(const Connection& c, Access access, BytesView topic) {
  if (!c.access.granted) return nullptr;
  const auto found = std::ranges::find_if(c.access.granted->known, [&](const KnownRight& each) {
    return each.access == access && each.topic == topic;
  });
  return found == c.access.granted->known.end() ? nullptr : &*found;
}

void learn_claims(Connection& c, const NamedValues& claims) {
  if (!claims.empty()) values_of(c).claims = claims;
}

void learn_certificate(Connection& c) {
  NamedValues found;
  each_variable(c, [&](const PolicyVariable& variable) {
    if (variable.source != Source::certificate || !c.peer.names) return;
    const auto row =
        std::ranges::find(certificate_fields, variable.name, &CertificateFieldRow::name);
    if (found.find(variable.name)) return;
    const PeerNames& names = *c.peer.names;
    // A proxy that terminates TLS passes only the common name.
    const bool is_passed = !names.certificate && row->field == CertificateField::common_name;
    found.add(variable.name, is_passed ? names.common_name : names.certificate.value(row->field));
  });
  if (!found.empty() || (c.access.granted && c.access.granted->values)) {
    values_of(c).certificate = std::move(found);
    if (c.access.granted->values->empty()) c.access.granted->values.reset();
  }
}

std::vector<std::pair<Bytes, Bytes>> named_values(const Connection& c) {
  std::vector<std::pair<Bytes, Bytes>> list;
  each_variable(c, [&](const PolicyVariable& variable) {
    std::pair<Bytes, Bytes> each{to_string(variable), Bytes{value_of(variable, subject_of(c))}};
    if (std::ranges::find(list, each) == list.end()) list.push_back(std::move(each));
  });
  return list;
}

}  // namespace naru::broker
