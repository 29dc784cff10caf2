// Front's part that asks a service of the operator for rights (acl_http_url) and waits with what
// depends on them. While a question is open nothing more is read from that client, so the order of
// what it says stays.

#include <algorithm>
#include <utility>

#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/front.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

// However short an answer may be kept: the packet it was asked for is looked at again.
constexpr Millis shortest_keep{1'000};

constexpr BytesView revoked = "acl_http_url denies what it has subscribed to";

Access access_of(Denial::Kind kind) {
  return kind == Denial::Kind::publish ? Access::write : Access::read;
}

Bytes why_denied(const KnownRight* known) {
  // Of a filter in 3.x, which acl_file alone would let pass.
  if (known == nullptr) return "acl_file refuses it, so acl_http_url was not asked";
  return known->fault.empty() ? "acl_http_url denies it" : "acl_http_url failed: " + known->fault;
}

}  // namespace

bool Front::knows_right(Connection& c, Denial::Kind kind, BytesView topic) {
  if (!c.asks_rights) return true;
  const KnownRight* const known = find_right(c, access_of(kind), topic);
  if (known != nullptr && now_ < known->until) return true;
  // Between packets: those of the one that waits are all needed, however many it names.
  auto& rights = c.grants().known;
  if (c.rights_open == 0 && rights.size() >= limits::known_rights) rights.clear();
  output_.questions.push_back({c.id, c.peer.listener, c.identity, c.client_id, c.peer.address,
                               Bytes{topic}, access_of(kind)});
  ++c.rights_open;
  return false;
}

// What it has subscribed to was allowed then.
void Front::review(Connection& c) {
  c.review_due = false;
  if (c.session != 0) {
    to_leader(c.lane).emplace_back(hop::FiltersQuery{c.lane, c.id, c.session});
    return;
  }
  hop::FiltersFound found{c.id, {}};
  for (const FilterView& row : c.filters) found.filters.emplace_back(row.filter);
  on(found);
}

void Front::on(const hop::FiltersFound& found) {
  Connection* const c = find(found.connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  for (const Bytes& filter : found.filters) knows_right(*c, Denial::Kind::subscribe, filter);
  c->in_review = c->rights_open != 0;
}

void Front::on_right(ConnectionId id, const RightAnswer& answer) {
  Connection* const c = find(id);
  if (c == nullptr || c->rights_open == 0) return;
  if (!answer.fault.empty()) ++counters_.failed_access_calls;
  auto& rights = c->grants().known;
  std::erase_if(rights, [&](const KnownRight& each) {
    return (now_ >= each.until && !each.fresh) ||
           (each.access == answer.access && each.topic == answer.topic);
  });
  const Millis keep = answer.fault.empty() ? answer.keep : Millis{0};  // A failure may be over.
  rights.push_back({answer.topic, answer.access, answer.allowed, true, answer.fault, now_ + keep});
  // A clear no ends what it once allowed; a service that fails ends nothing.
  const bool ends = answer.access == Access::read && !answer.allowed && answer.fault.empty();
  if (ends) unsubscribe(*c, 0, {answer.topic});
  if (ends && c->in_review) explain(*c, Denial::Kind::subscribe, answer.topic, Bytes{revoked});
  if (--c->rights_open != 0) return;
  c->in_review = false;
  // The first answers may be old by now, and the packet needs all of them.
  for (KnownRight& each : rights) {
    if (std::exchange(each.fresh, false)) each.until = std::max(each.until, now_ + shortest_keep);
  }
  if (c->state == Connection::State::judging)
    return enter_held(*c, std::exchange(c->entrance->admission, {}));
  if (!std::exchange(c->paused, false)) return;
  c->last_received = now_;
  output_.resumed.push_back(id);
}

// REQUIRES: knows_right().
bool Front::was_granted(const Connection& c, Denial::Kind kind, BytesView topic) {
  if (!c.asks_rights) return true;
  const KnownRight* const known = find_right(c, access_of(kind), topic);
  if (known != nullptr && known->allowed) return true;
  explain(c, kind, topic, why_denied(known));
  return false;
}

}  // namespace naru::broker
