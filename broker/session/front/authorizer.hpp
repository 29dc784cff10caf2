// broker/session/front/authorizer.hpp
//
// Authorizer decides what a client may do. The listener's ACL, the token's ACL and role, and the
// service behind acl_http_url must all allow an action. While a question to the service is
// unanswered the connection is not read, so the client's packets keep their order.
//
// No IO: questions go to ShardOutput. Used on one shard's thread and owned by Front. It caches up
// to limits::known_rights answers per connection.
#pragma once

#include "broker/auth/gate.hpp"
#include "broker/mqtt/decoder.hpp"
#include "broker/session/front/front_context.hpp"

namespace naru::broker {

class Authorizer {
 public:
  // Denial::Kind::publish, subscribe or deliver.
  using Action = Denial::Kind;

  Authorizer(FrontContext& context, const Gate& gate) : context_(context), gate_(gate) {}

  // Applies the result of authentication: gives the connection its identity and permissions and
  // returns success, or logs the denial and returns the code for the CONNACK.
  mqtt::ReasonCode admit(Connection& c, const mqtt::Connect& connect, const Admission& admission);
  // Applies reloaded access files. Returns why the client must be disconnected, or an empty string.
  BytesView reload(Connection& c);

  // Returns why the client id or user name belongs to another device, or an empty string.
  BytesView name_conflict(const Connection& c) const;

  // Gives the connection the ACL of its template or listener.
  void choose_permissions(Connection& c);

  // Returns true if the ACLs allow the action. Counts and logs a denial.
  [[gnu::always_inline]] bool acls_allow(const Connection& c, Action action, BytesView topic) {
    const FleetSettings& fleet = context_.settings.fleet;
    const bool has_private_topics = fleet.aws_iot || fleet.credentials || fleet.command_grants;
    const bool is_limited = c.access.has_acl() || c.access.role_limit() != nullptr;
    return (!is_limited && !has_private_topics) || check(c, action, topic);
  }
  // Returns true if the service's answer is known or not needed. Otherwise asks the service.
  bool has_answer(Connection& c, Action action, BytesView topic) {
    return !c.access.asks_service || find_or_ask(c, action, topic);
  }
  // The same for all filters of a SUBSCRIBE at once.
  bool has_answers(Connection& c, const mqtt::Subscribe& packet);
  // Returns true if the service allows the action. Counts and logs a denial.
  // REQUIRES: has_answer().
  bool service_allows(const Connection& c, Action action, BytesView topic) {
    return !c.access.asks_service || check_answer(c, action, topic);
  }
  // Returns true if the service has not decided about the topic, because its call has failed.
  static bool has_failed(const Connection& c, Access access, BytesView topic);

  // Records an answer of the service. Returns true if it revokes a subscription to answer.topic.
  // REQUIRES: the connection has an open question.
  bool on_answer(Connection& c, const RightAnswer& answer);
  // Asks the service again about the session's existing subscriptions and attached devices.
  void review(Connection& c);
  void on(const hop::FiltersFound& found);

 private:
  bool check(const Connection& c, Action action, BytesView topic);
  bool check_acls(const Connection& c, Action action, BytesView topic);
  // Any client may subscribe to a provisioning topic, but no message is delivered on one. That is
  // all that a claim may do, apart from its requests.
  bool check_provisioning(const Connection& c, Action action, BytesView topic);
  // Only their sender reads the states of commands, and it needs no ACL entry for them.
  bool check_command_states(const Connection& c, Action action, BytesView topic, BytesView user);
  bool find_or_ask(Connection& c, Action action, BytesView topic);
  bool check_answer(const Connection& c, Action action, BytesView topic);
  bool is_credential_revoked(const Connection& c) const;

  FrontContext& context_;
  const Gate& gate_;
};

}  // namespace naru::broker
