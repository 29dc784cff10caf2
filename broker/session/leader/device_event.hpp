// broker/session/leader/device_event.hpp
//
// Makes the message of an event that the broker publishes about a device. No IO. Used on one shard.
#pragma once

#include "broker/session/publish/publisher.hpp"

namespace naru::broker {

inline storage::MessageRef make_device_event(Publisher& publisher, BytesView device,
                                             BytesView topic, BytesView payload,
                                             const storage::Stamp& stamp,
                                             BytesView properties = {}) {
  storage::MessageView view;
  view.origin = publisher.next_origin();
  view.stamp = stamp;
  view.qos = 1;
  view.passage = storage::Passage::live;
  view.sender = device;
  view.topic = topic;
  view.properties = properties;
  view.payload = payload;
  return storage::Message::make(view);
}

}  // namespace naru::broker
