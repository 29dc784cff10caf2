// broker/fleet/aws_iot/presence_event.hpp
//
// The events of AWS IoT Core under $aws/events/presence. No IO. Any thread.
#pragma once

#include "broker/fleet/device/presence_row.hpp"
#include "broker/session/topics/lifecycle_events.hpp"

namespace naru::broker {

// Returns the event that says that the device's row has become this one.
LifecycleEvent aws_presence_event(BytesView device, const PresenceRow& row, WallMillis now);

}  // namespace naru::broker
