// broker/session/front/forwarded_properties.hpp
//
// Selects the properties of a PUBLISH or a will that are forwarded to subscribers.
#pragma once

#include "broker/mqtt/properties.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

// Returns the properties without those that apply to one hop only, such as Topic Alias. `is_clean`
// says that there are none of those. The result views `properties` or `scratch`.
inline BytesView forwarded_properties(BytesView properties, bool is_clean, Bytes& scratch) {
  if (is_clean) return properties;
  scratch.clear();
  mqtt::copy_properties_without(properties, mqtt::hop_properties, scratch);
  return scratch;
}

}  // namespace naru::broker
