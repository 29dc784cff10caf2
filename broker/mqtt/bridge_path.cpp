#include "broker/mqtt/bridge_path.hpp"

#include <iterator>

#include <boost/algorithm/hex.hpp>

namespace naru::mqtt {

Bytes node_text(std::uint64_t node) {
  Bytes text;
  boost::algorithm::hex_lower(&node, &node + 1, std::back_inserter(text));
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
