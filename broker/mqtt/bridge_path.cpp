#include "broker/mqtt/bridge_path.hpp"

namespace naru::mqtt {

Bytes node_text(std::uint64_t node) {
  static constexpr BytesView digits = "0123456789abcdef";
  Bytes text;
  for (int shift = 60; shift >= 0; shift -= 4) text.push_back(digits[node >> shift & 15]);
  return text;
}

bool has_passed(BytesView properties, BytesView node) {
  if (properties.empty() || node.empty()) return false;
  for (const Property& pair : UserProperties{properties}) {
    if (pair.bytes == via_property && pair.value == node) return true;
  }
  return false;
}

bool only_subscribes(const UserProperties& properties) {
  return find_user_property(properties, only_subscribes_property).has_value();
}

BytesView bridge_node(const UserProperties& properties) {
  return find_user_property(properties, bridge_property).value_or(BytesView{});
}

void append_passage(Bytes& properties, BytesView node) {
  if (node.empty() || has_passed(properties, node)) return;
  append_user_property(properties, via_property, node);
}

}  // namespace naru::mqtt
