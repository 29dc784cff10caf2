// broker/session/topics/result_topic.hpp
//
// ResultTopic says which messages may be results of a mapping's commands, and of which device.
//
// No IO. A value that any thread may read.
#pragma once

#include <optional>
#include <vector>

#include "broker/mqtt/device_pattern.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {

struct ResultTopic {
  Bytes filter;                             // It has '+' in place of the device.
  std::optional<std::size_t> device_level;  // Always set with `via`.
  std::vector<Bytes> devices;               // Patterns.
  Bytes via;  // The client that serves the devices. Empty if each connects itself.

  // Returns an empty string unless this client may give a result on this topic.
  BytesView device_of(BytesView topic, BytesView client_id) const {
    if ((!via.empty() && client_id != via) || !mqtt::filter_matches(filter, topic)) return {};
    BytesView device = client_id;
    for (std::size_t level = 0; device_level && level <= *device_level; ++level)
      device = take_until(topic, '/');
    const bool is_served = !via.empty() || device == client_id;
    return is_served && matches_any_device(devices, device) ? device : BytesView{};
  }
};

}  // namespace naru::broker
