// broker/session/topics/lifecycle_events.hpp
//
// The lifecycle events of AWS IoT Core, under $aws/events. Their times are in milliseconds.
//
// No IO. Any thread.
#pragma once

#include <span>

#include "broker/text/json/json_object_writer.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct LifecycleEvent {
  Bytes topic, payload;
};

struct SubscriptionChange {
  BytesView device, identity;
  std::uint64_t connection = 0;
  bool is_added = true;
  std::span<const Bytes> filters;  // An event lists the first 100.
};
LifecycleEvent aws_subscription_event(const SubscriptionChange& change, WallMillis now);

// Starts the event, and returns its topic.
Bytes begin_lifecycle_event(JsonObjectWriter& event, BytesView group, BytesView type,
                            const SubscriptionChange& client, WallMillis now);

}  // namespace naru::broker
