// broker/aws_iot/presence_event.hpp
//
// The events of AWS IoT Core under $aws/events/presence. No IO. Any thread.
#pragma once

#include "broker/aws_iot/lifecycle_events.hpp"
#include "broker/device/presence_row.hpp"

namespace naru::broker {

// Returns the event that says that the device's row has become this one.
LifecycleEvent aws_presence_event(BytesView device, const PresenceRow& row, WallMillis now);

}  // namespace naru::broker
