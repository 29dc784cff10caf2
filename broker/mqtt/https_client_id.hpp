// broker/mqtt/https_client_id.hpp
//
// A connection that publishes over HTTPS cannot have its device's client id, which belongs to the
// MQTT session. It gets the id DEVICE:https:naru-DIGITS, so that its messages still name the
// device. No client can choose an id of this form.
//
// Pure functions. Any thread.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::mqtt {

inline constexpr BytesView https_id_marker = ":https:naru-";
inline constexpr std::size_t https_id_suffix_bytes = https_id_marker.size() + 20;

// Returns the device in such an id, and any other id unchanged.
inline BytesView device_of_sender(BytesView client_id) {
  if (client_id.size() <= https_id_suffix_bytes) return client_id;
  const std::size_t end = client_id.size() - https_id_suffix_bytes;
  return client_id.substr(end).starts_with(https_id_marker) ? client_id.substr(0, end) : client_id;
}

}  // namespace naru::mqtt
