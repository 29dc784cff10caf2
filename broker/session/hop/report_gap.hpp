// broker/session/hop/report_gap.hpp
//
// ReportGap tells a device's lane that reports which a bridge has carried may be missing. Between
// nodes it travels as an append to `$state` on the topic `$gateway/DEVICE/gap`.
//
// No IO. A value. Its encoding is a format between nodes.
#pragma once

#include <optional>

#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/session/hop/state_request.hpp"

namespace naru::broker {

struct ReportGap {
  BytesView device;
  WallMillis until = 0;  // The reports up to this time may be incomplete.

  hop::StreamAppend encode() const {
    const Bytes topic = mqtt::gateway_topic(device, "gap");
    storage::MessageView view;
    view.stamp.received_at = until;
    view.sender = device;
    view.topic = topic;
    return append_to_state(device, storage::Message::make(view), Repeat::none);
  }

  // Takes an append to `$state` that no rule has made. The result borrows from it.
  static std::optional<ReportGap> decode(const hop::StreamAppend& append) {
    const storage::MessageView& view = append.message.message->view();
    if (!view.topic.starts_with("$gateway/")) return std::nullopt;
    return ReportGap{append.key, view.stamp.received_at};
  }
};

}  // namespace naru::broker
