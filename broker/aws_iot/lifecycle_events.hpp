// broker/aws_iot/lifecycle_events.hpp
//
// The lifecycle events of AWS IoT Core, under $aws/events. Their times are in milliseconds.
//
// No IO. Any thread.
#pragma once

#include <span>

#include "broker/device/presence_row.hpp"

namespace naru::broker {

struct LifecycleEvent {
  Bytes topic, payload;
};

// Returns the event that says that the device's row has become this one.
LifecycleEvent aws_presence_event(BytesView device, const PresenceRow& row, WallMillis now);

struct SubscriptionChange {
  BytesView device, identity;
  std::uint64_t connection = 0;
  bool is_added = true;
  std::span<const Bytes> filters;  // An event lists the first 100.
};
LifecycleEvent aws_subscription_event(const SubscriptionChange& change, WallMillis now);

}  // namespace naru::broker
