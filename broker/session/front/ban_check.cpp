// broker/session/front/ban_check.cpp
#include "broker/session/front/ban_check.hpp"

#include <algorithm>

#include "broker/auth/ban_list.hpp"
#include "broker/session/front/answers.hpp"

namespace naru::broker {

// An HTTPS request states no client id, so the name of its device counts.
BytesView BanCheck::banned_id_of(const Connection& c, BytesView client_id, BytesView user) const {
  if (!c.peer.names || !c.peer.names->is_https) return client_id;
  const bool is_named_by_user = c.access.device() != nullptr ||
                                gate_.client_ids(c.peer.listener).from == ClientIdRule::From::user;
  return is_named_by_user ? user : c.peer.common_name();
}

bool BanCheck::rejects_claimed(Connection& c, const mqtt::Connect& connect) {
  const std::shared_ptr<const BanList> bans = gate_.bans();
  if (!bans || c.peer.own_bridge) return false;
  const BytesView user = connect.username.value_or(BytesView{});
  const Ban* const ban =
      bans->find({banned_id_of(c, connect.client_id, user), user, c.peer.address}, context_.wall);
  if (ban == nullptr) return false;
  c.client_id = connect.client_id;
  c.identity = user;
  reject(c, describe_ban(*ban));
  return true;
}

bool BanCheck::rejects_authenticated(Connection& c) {
  const std::shared_ptr<const BanList> bans = gate_.bans();
  const Bytes cause = bans ? find_cause(*bans, c) : Bytes{};
  if (!cause.empty()) reject(c, cause);
  return !cause.empty();
}

void BanCheck::disconnect_banned(const BanList& bans) {
  for (const auto& c : context_.connections) {
    const Bytes cause = c->is_accepted() ? find_cause(bans, *c) : Bytes{};
    if (cause.empty()) continue;
    context_.note_refusal(*c, cause);
    context_.report_revocation(*c, cause);
    // MQTT allows 0x8A (Banned) only in CONNACK.
    if (!c->is_live()) write_connack_refusal(*c, mqtt::ReasonCode::banned, {});
    disconnector_.disconnect(*c, mqtt::ReasonCode::administrative_action, "banned");
  }
}

std::uint64_t BanCheck::count_banned(const BanList& bans) const {
  std::uint64_t count = 0;
  for (const auto& c : context_.connections) {
    if (c->is_accepted() && !find_cause(bans, *c).empty()) ++count;
  }
  return count;
}

Bytes BanCheck::find_cause_by_name(BytesView client_id, BytesView user) const {
  const std::shared_ptr<const BanList> bans = gate_.bans();
  if (!bans || std::ranges::count(context_.settings.bridge_clients, client_id) != 0) return {};
  const Ban* const ban = bans->find({client_id, user, {}, user}, context_.wall);
  return ban != nullptr ? describe_ban(*ban) : Bytes{};
}

Bytes BanCheck::find_cause(const BanList& bans, const Connection& c) const {
  if (c.peer.own_bridge) return {};
  const BytesView verified_user = c.access.is_verified() ? BytesView{c.identity} : BytesView{};
  const Ban* const ban = bans.find(
      {banned_id_of(c, c.client_id, c.identity), c.identity, c.peer.address, verified_user},
      context_.wall);
  return ban != nullptr ? describe_ban(*ban) : Bytes{};
}

// The client is not told the cause, which has the operator's own words.
void BanCheck::reject(Connection& c, BytesView cause) {
  c.client_id = Bytes{banned_id_of(c, c.client_id, c.identity)};  // For the log and the API.
  ++context_.counters.refused_connects;
  context_.report_denial(c, Denial::Kind::ban, {}, cause);
  disconnector_.reject(c, mqtt::ReasonCode::banned);
}

}  // namespace naru::broker
