#include "broker/session/front/authorizer.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/command_address.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/front/aws_clients.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/name_ownership.hpp"
#include "broker/session/front/role_limit.hpp"
#include "broker/session/topics/sender_topics.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using mqtt::ReasonCode;

namespace {

// An answer is cached at least this long, because the packet that needed it is processed again.
constexpr Millis answer_lifetime_min{1'000};

constexpr BytesView filter_revoked = "acl_http_url denies an existing subscription";
constexpr BytesView credential_revoked = "the client is no longer authorized after the reload";

Access access_of(Authorizer::Action action) {
  return action == Authorizer::Action::publish ? Access::write : Access::read;
}

// Returns the user whose command states the topic or filter has, if such topics are private.
std::optional<BytesView> owner_of_states(const FleetSettings& fleet, BytesView topic) {
  if (!fleet.command_grants) return std::nullopt;
  const auto shared = mqtt::parse_shared(topic);
  return user_of_state_topic(shared ? shared->filter : topic);
}

// Returns true if neither a listener's ACL nor acl_http_url has a say about the topic or filter.
bool is_decided_by_broker(const FleetSettings& fleet, BytesView topic) {
  return is_provisioning_topic(fleet, topic) || owner_of_states(fleet, topic);
}

Bytes why_denied(const KnownRight* known) {
  // An MQTT 3 filter that acl_file denies is otherwise accepted, and delivers nothing.
  if (known == nullptr) return "denied by acl_file, so acl_http_url was not called";
  return known->fault.empty() ? "denied by acl_http_url" : "acl_http_url failed: " + known->fault;
}

// Returns true if a new CONNECT of this client would get the client id that it has.
bool would_keep_client_id(const ClientIdRule& ids, const Connection& c, BytesView device) {
  if (ids.from == ClientIdRule::From::user && device != c.identity) return false;
  const bool by_certificate = ids.from == ClientIdRule::From::common_name;
  if (by_certificate && device != c.peer.common_name()) return false;
  return c.client_id.starts_with(ids.prefix);
}

// Returns why the listener's rule rejects the client id, or an empty string.
Bytes client_id_fault(const ClientIdRule& ids, BytesView client_id) {
  if (ids.from != ClientIdRule::From::client && client_id.empty()) {
    const char* const source =
        ids.from == ClientIdRule::From::user ? "user names" : "common names of certificates";
    return Bytes{"client ids come from "} + source + ", and this client has none";
  }
  if ((client_id.empty() ? BytesView{ids.assigned_prefix} : client_id).starts_with(ids.prefix))
    return {};
  return "the client id does not begin with '" + ids.prefix + "'";
}

}  // namespace

ReasonCode Authorizer::admit(Connection& c, const mqtt::Connect& connect,
                             const Admission& admission) {
  if (!admission.is_admitted()) {
    if (admission.failed) ++context_.counters.failed_access_calls;
    context_.report_denial(c, Denial::Kind::connect, {}, admission.why);
    if (admission.verdict == Admission::Verdict::busy) return ReasonCode::server_busy;
    if (admission.failed) return ReasonCode::server_unavailable;  // The password may be right.
    const bool has_credentials = connect.username || connect.password;
    return has_credentials ? ReasonCode::bad_user_name_or_password : ReasonCode::not_authorized;
  }
  if (!admission.user.empty()) c.identity = admission.user;
  if (!c.peer.user_from_certificate) c.access.set_proof(admission.proof);
  if (admission.acl || admission.ends_at != 0) {
    c.access.grants().token_acl = admission.acl;
    c.access.grants().role_limit = admission.role_limit;
    c.access.grants().end_at = admission.ends_at;
  }
  if (is_credential_revoked(c)) {  // By a reload while the credential was being checked.
    context_.report_denial(c, Denial::Kind::connect, {}, credential_revoked);
    return ReasonCode::bad_user_name_or_password;
  }
  const ClientIdRule ids = client_ids_of(gate_, c);
  Bytes fault = client_id_fault(ids, connect.client_id);
  if (fault.empty() && ids.from == ClientIdRule::From::client)
    fault = find_role_denial_of_id(c, connect.client_id);
  if (fault.empty()) fault = name_conflict(c);
  if (!fault.empty()) {
    context_.report_denial(c, Denial::Kind::connect, {}, fault);
    return ReasonCode::not_authorized;
  }
  learn_claims(c, admission.claims);
  choose_permissions(c);
  return ReasonCode::success;
}

void Authorizer::choose_permissions(Connection& c) {
  const DeviceCredential* const device = c.access.device();
  c.access.acl = device != nullptr && device->acl ? device->acl : gate_.acl_of(c.peer.listener);
  c.access.asks_service = !c.access.is_claim() && gate_.asks_rights(c.peer.listener);
  learn_certificate(c);
}

BytesView Authorizer::reload(Connection& c) {
  choose_permissions(c);
  c.access.review_due = c.access.asks_service;
  if (c.access.granted) c.access.granted->known.clear();
  if (is_credential_revoked(c)) return credential_revoked;
  const BytesView device = device_name_of(context_.settings.fleet, c);
  if (would_keep_client_id(client_ids_of(gate_, c), c, device)) return name_conflict(c);
  return "the client id is no longer valid after the reload";
}

BytesView Authorizer::name_conflict(const Connection& c) const {
  return find_name_conflict(context_.settings.fleet, gate_, c);
}

bool Authorizer::is_credential_revoked(const Connection& c) const {
  return c.access.has_proof && !gate_.still_admits(c.peer.listener, c.identity, c.access.proof);
}

bool Authorizer::check(const Connection& c, Action action, BytesView topic) {
  const FleetSettings& fleet = context_.settings.fleet;
  if (const Bytes denial = find_role_denial(c, access_of(action), topic); !denial.empty()) {
    context_.report_denial(c, action, topic, denial);
    return false;
  }
  if (c.access.is_claim() || is_provisioning_topic(fleet, topic)) {
    return check_provisioning(c, action, topic);
  }
  if (const auto user = owner_of_states(fleet, topic))
    return check_command_states(c, action, topic, *user);
  return (!fleet.aws_iot || AwsClients{context_}.authorize(c, action, topic)) &&
         check_acls(c, action, topic);
}

bool Authorizer::check_acls(const Connection& c, Action action, BytesView topic) {
  const AclSubject subject = subject_of(c);
  for (const Acl* const acl : {c.access.acl.get(), c.access.token_acl()}) {
    if (acl == nullptr) continue;
    const AclVerdict verdict = action == Action::subscribe
                                   ? acl->check_filter(subject, topic)
                                   : acl->check(subject, access_of(action), topic);
    if (verdict.allowed) continue;
    context_.report_denial(c, action, topic, acl->explain(verdict));
    return false;
  }
  return true;
}

bool Authorizer::check_provisioning(const Connection& c, Action action, BytesView topic) {
  const bool is_reserved = is_provisioning_topic(context_.settings.fleet, topic);
  if (is_reserved && action == Action::subscribe) return true;
  context_.report_denial(c, action, topic,
                         is_reserved ? "the topic is reserved for provisioning"
                                     : "a claim or one-time token can only ask for a certificate");
  return false;
}

bool Authorizer::check_command_states(const Connection& c, Action action, BytesView topic,
                                      BytesView user) {
  const bool is_own = !user.empty() && user == granted_user_of(context_.settings.fleet, c);
  if (is_own && (action == Action::subscribe || token_allows(c, Access::read, topic))) return true;
  context_.report_denial(c, action, topic,
                         is_own ? "the claim acl of the token denies the topic"
                                : "only their sender can read the states of commands");
  return false;
}

bool Authorizer::find_or_ask(Connection& c, Action action, BytesView topic) {
  if (is_decided_by_broker(context_.settings.fleet, topic)) return true;
  const KnownRight* const known = find_right(c, access_of(action), topic);
  if (known != nullptr && context_.now < known->until) return true;
  // The cache is emptied only between packets: one packet needs all its answers at once.
  auto& answers = c.access.grants().known;
  if (c.access.open_questions == 0 && answers.size() >= limits::known_rights) answers.clear();
  context_.output.questions.push_back({c.id, c.peer.listener, c.identity, c.client_id,
                                       c.peer.address, Bytes{topic}, access_of(action)});
  ++c.access.open_questions;
  c.reading.block(ReadBlock::permissions);
  return false;
}

bool Authorizer::has_answers(Connection& c, const mqtt::Subscribe& packet) {
  if (!c.access.asks_service) return true;
  std::size_t count = 0;
  for (const mqtt::SubscribeEntry& entry : packet.entries) {
    if (++count > limits::filters_per_packet) break;  // The packet will be rejected.
    if (entry.filter.empty()) continue;               // See mount_filter().
    if (c.access.acl && !c.access.acl->check_filter(subject_of(c), entry.filter).allowed) continue;
    find_or_ask(c, Action::subscribe, entry.filter);
  }
  return c.access.open_questions == 0;
}

bool Authorizer::check_answer(const Connection& c, Action action, BytesView topic) {
  if (is_decided_by_broker(context_.settings.fleet, topic)) return true;
  const KnownRight* const known = find_right(c, access_of(action), topic);
  if (known != nullptr && known->allowed) return true;
  context_.report_denial(c, action, topic, why_denied(known));
  return false;
}

bool Authorizer::has_failed(const Connection& c, Access access, BytesView topic) {
  const KnownRight* const known = find_right(c, access, topic);
  return known != nullptr && !known->fault.empty();
}

bool Authorizer::on_answer(Connection& c, const RightAnswer& answer) {
  const Instant now = context_.now;
  const bool is_failure = !answer.fault.empty();
  if (is_failure) ++context_.counters.failed_access_calls;
  auto& answers = c.access.grants().known;
  std::erase_if(answers, [&](const KnownRight& each) {
    return (now >= each.until && !each.fresh) ||
           (each.access == answer.access && each.topic == answer.topic);
  });
  const Millis keep = is_failure ? Millis{0} : answer.keep;  // The service may recover any moment.
  answers.push_back({answer.topic, answer.access, answer.allowed, true, answer.fault, now + keep});
  // An explicit denial revokes an existing subscription; a failure of the service does not.
  const bool revokes = answer.access == Access::read && !answer.allowed && !is_failure;
  if (revokes && c.access.in_review) {
    context_.report_denial(c, Action::subscribe, answer.topic, filter_revoked);
  }
  if (--c.access.open_questions != 0) return revokes;
  c.access.in_review = false;
  c.reading.unblock(ReadBlock::permissions);
  // The first answers may have expired by now, and the waiting packet needs all of them.
  for (KnownRight& each : answers) {
    if (!std::exchange(each.fresh, false)) continue;
    each.until = std::max(each.until, now + answer_lifetime_min);
  }
  return revokes;
}

void Authorizer::review(Connection& c) {
  c.access.review_due = false;
  if (c.is_persistent()) {
    context_.to_leader(c.lane).emplace_back(hop::FiltersQuery{c.lane, c.id, c.session});
    return;
  }
  hop::FiltersFound found{c.id, {}};
  for (const FilterView& row : c.subscriptions.filters) found.filters.emplace_back(row.filter);
  on(found);
}

void Authorizer::on(const hop::FiltersFound& found) {
  Connection* const c = context_.find_live(found.connection);
  if (c == nullptr) return;
  for (const Bytes& filter : found.filters) has_answer(*c, Action::subscribe, filter);
  if (c->gateway && context_.settings.fleet.commands) {
    for (const auto& [device, since] : c->gateway->devices)
      has_answer(*c, Action::subscribe,
                 command_topic(context_.settings.command_prefix, device, "+"));
  }
  c->access.in_review = c->access.open_questions != 0;
}

}  // namespace naru::broker
