// broker/mqtt/age_claim.hpp
//
// A client or a bridge that has kept a message says so in a user property. Its value is the least
// age of the message in milliseconds, or "unknown". Such a message is not live, whatever the value.
//
// Pure. `properties` is a checked block without its length.
#pragma once

#include "broker/mqtt/properties.hpp"

namespace naru::mqtt {

inline constexpr BytesView age_property = "naru-age";

inline bool claims_age(BytesView properties) {
  if (properties.empty()) return false;
  for (const Property& pair : UserProperties{properties}) {
    if (pair.bytes == age_property) return true;
  }
  return false;
}

}  // namespace naru::mqtt
