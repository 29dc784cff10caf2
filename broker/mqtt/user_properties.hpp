// broker/mqtt/user_properties.hpp
//
// Reads and changes user properties. Pure. `properties` is a checked block without its length.
#pragma once

#include <optional>

#include "broker/mqtt/properties.hpp"

namespace naru::mqtt {

// Returns the value of the last pair with this name.
std::optional<BytesView> find_user_property(const UserProperties& properties, BytesView name);
inline std::optional<BytesView> find_user_property(BytesView properties, BytesView name) {
  return properties.empty() ? std::nullopt : find_user_property(UserProperties{properties}, name);
}
void append_user_property(Bytes& properties, BytesView name, BytesView value);
void erase_user_property(Bytes& properties, BytesView name);

}  // namespace naru::mqtt
