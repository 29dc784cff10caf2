// broker/session/front/aws_clients.cpp
#include "broker/session/front/aws_clients.hpp"

#include <algorithm>
#include "broker/mqtt/topics.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/name_ownership.hpp"
#include "broker/session/hop/state_request.hpp"
#include "broker/session/topics/aws_topics.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "broker/session/topics/lifecycle_events.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

void AwsClients::clean_user_name(mqtt::Connect& connect) {
  if (!connect.username) return;
  connect.username = strip_sdk_statistics(*connect.username);
  if (connect.username->empty()) connect.username.reset();
}

bool AwsClients::authorize(const Connection& c, Denial::Kind action, BytesView topic) {
  if (action == Denial::Kind::subscribe && mqtt::is_shared(topic)) {
    for (int level = 0; level < 2; ++level) take_until(topic, '/');
  }
  // The classic shadow is the state, so its messages under $state are as private.
  const auto state = action == Denial::Kind::deliver ? parse_state_topic(topic) : std::nullopt;
  if ((!state && !is_aws_topic(topic)) || c.peer.own_bridge) return true;
  if (action != Denial::Kind::publish && topic.starts_with("$aws/rules/")) {
    context_.report_denial(c, action, topic, "only rules receive the topics under $aws/rules");
    return false;
  }
  if (c.access.has_acl() || c.access.asks_service) return true;
  const BytesView own = device_name_of(context_.settings.fleet, c);
  if (state ? state->device == own || state->device == c.client_id
            : !reaches_other_thing(topic, own))
    return true;
  context_.report_denial(c, action, topic,
                         "the topic belongs to another thing; an ACL can grant it");
  return false;
}

void AwsClients::on_subscribe(const Connection& c, std::span<const storage::FilterRow> rows) {
  std::vector<Bytes> filters;
  std::ranges::transform(rows, std::back_inserter(filters), &storage::FilterRow::filter);
  announce_filters(c, true, filters);
}

// The lane publishes the event, because a front cannot publish in the middle of a packet.
void AwsClients::announce_filters(const Connection& c, bool is_added,
                                  std::span<const Bytes> filters) {
  if (filters.empty() || c.access.is_claim() || context_.settings.leader_of(c.lane) == nowhere)
    return;
  const LifecycleEvent event =
      aws_subscription_event({c.client_id, c.identity, c.id, is_added, filters}, context_.wall);
  storage::MessageView view;
  view.sender = c.client_id;
  view.topic = event.topic;
  view.payload = event.payload;
  context_.to_leader(c.lane).emplace_back(
      append_to_state(c.client_id, storage::Message::make(view), Repeat::none));
}

}  // namespace naru::broker
