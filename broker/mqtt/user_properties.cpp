// broker/mqtt/user_properties.cpp
#include "broker/mqtt/user_properties.hpp"

#include "storage/base/byte_writer.hpp"

namespace naru::mqtt {

std::optional<BytesView> find_user_property(const UserProperties& properties, BytesView name) {
  std::optional<BytesView> value;
  for (const Property& pair : properties) {
    if (pair.bytes == name) value = pair.value;
  }
  return value;
}

void append_user_property(Bytes& properties, BytesView name, BytesView value) {
  ByteWriter writer{properties};
  writer.u8(property::user_property);
  writer.block16(name);
  writer.block16(value);
}

void erase_user_property(Bytes& properties, BytesView name) {
  if (properties.find(name) == Bytes::npos) return;
  Bytes kept;
  BytesView rest = properties;
  ByteReader in{rest};
  for (Property each; next_property(in, each); rest = in.rest()) {
    if (each.id != property::user_property || each.bytes != name)
      kept += rest.substr(0, rest.size() - in.left());
  }
  properties = std::move(kept);
}

}  // namespace naru::mqtt
