// broker/session/front/role_limit.cpp
#include "broker/session/front/role_limit.hpp"

#include "broker/auth/token_role.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/session/topics/sender_topics.hpp"
#include "broker/text/take_prefix.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

// Only the broker's own topics are known to be about one device. Each message of a filter with a
// wildcard is checked at its delivery.
bool is_about_granted_devices(const TokenRole& limit, BytesView topic) {
  // The id is the rest of an event's topic, and can contain '/'.
  const bool is_event =
      take_prefix(topic, "$events/presence/") || take_prefix(topic, "$events/commands/");
  if (!is_event && !take_prefix(topic, "$state/") && !take_prefix(topic, sender_topics))
    return false;
  const BytesView device = is_event ? topic : take_until(topic, '/');
  return device == "+" || device == "#" || matches_device(limit.devices, device);
}

bool role_permits(const TokenRole& limit, Access access, BytesView topic) {
  if (access == Access::write) {
    const std::optional<SendTopic> send = parse_send_topic(topic);
    return send && limit.role >= Role::commander && matches_device(limit.devices, send->device);
  }
  // A member of a group takes messages away from the other members.
  if (mqtt::is_shared(topic)) return false;
  return limit.devices.empty() || is_about_granted_devices(limit, topic);
}

Bytes describe_role(const TokenRole& limit) {
  return "the JWT's API role " + Bytes{name_of(limit.role)} +
         (limit.devices.empty() ? "" : " for the devices '" + limit.devices + "'");
}

}  // namespace

Bytes find_role_denial(const Connection& c, Access access, BytesView topic) {
  const TokenRole* const limit = c.access.role_limit();
  if (limit == nullptr || role_permits(*limit, access, topic)) return {};
  return "denied by " + describe_role(*limit);
}

Bytes find_role_denial_of_id(const Connection& c, BytesView client_id) {
  const TokenRole* const limit = c.access.role_limit();
  if (limit == nullptr || client_id.empty() || client_id == c.identity ||
      client_id.starts_with(c.identity + ':'))
    return {};
  return describe_role(*limit) + " needs the client id USER or USER:ANYTHING, or an empty one";
}

}  // namespace naru::broker
