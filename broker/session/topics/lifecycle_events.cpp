// broker/session/topics/lifecycle_events.cpp
#include "broker/session/topics/lifecycle_events.hpp"

#include <algorithm>

#include "broker/session/topics/device_topics.hpp"

namespace naru::broker {

Bytes begin_lifecycle_event(JsonObjectWriter& event, BytesView group, BytesView type,
                            const SubscriptionChange& client, WallMillis now) {
  event.text("clientId", client.device);
  event.number("timestamp", now);
  event.text("eventType", type);
  event.text("sessionIdentifier", std::to_string(client.connection));
  event.text("principalIdentifier", client.identity);
  return "$aws/" + event_topic(Bytes{group}.append("/").append(type), client.device).substr(1);
}

LifecycleEvent aws_subscription_event(const SubscriptionChange& change, WallMillis now) {
  constexpr std::size_t listed_max = 100;
  JsonObjectWriter event;
  Bytes topic = begin_lifecycle_event(event, "subscriptions",
                                      change.is_added ? "subscribed" : "unsubscribed", change, now);
  Bytes topics = "[";
  for (const Bytes& filter : change.filters.first(std::min(change.filters.size(), listed_max))) {
    append_json_text(topics += topics.size() == 1 ? "" : ",", filter);
  }
  event.raw("topics", topics += ']');
  return {std::move(topic), event.finish()};
}

}  // namespace naru::broker
