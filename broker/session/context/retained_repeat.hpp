// broker/session/context/retained_repeat.hpp
//
// A bridge sends its retained messages again at each connection, with mqtt::repeat_property. Rules
// must get only those that never arrived. So the rules' part of such a publish goes to the shard
// that has the topic's retained message, as a hop::Forward with Route::Kind::rule.
//
// Pure. Any thread.
#pragma once

#include "broker/mqtt/bridge_marks.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

// A message has no field for its user, so the mark carries that. An empty user removes the mark.
inline storage::MessageRef with_user_as_mark(storage::MessageView view, BytesView user) {
  Bytes properties{view.properties};
  mqtt::erase_user_property(properties, mqtt::repeat_property);
  if (!user.empty()) mqtt::append_user_property(properties, mqtt::repeat_property, user);
  view.properties = properties;
  return storage::Message::make(view);
}

// A message that has no id, as from an older bridge, is compared by its payload.
inline bool is_repeat_of(const storage::MessageView& copy, const storage::MessageView& held) {
  const auto id = mqtt::find_user_property(held.properties, mqtt::retained_id_property);
  return copy.payload == held.payload &&
         (!id || id == mqtt::find_user_property(copy.properties, mqtt::retained_id_property));
}

}  // namespace naru::broker
