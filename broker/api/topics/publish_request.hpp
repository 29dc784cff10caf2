// broker/api/topics/publish_request.hpp
//
// The body of POST /v1/publish.
//
// No IO. Any thread. Bounded by the server's limit on bodies.
#pragma once

#include <cstdint>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct PublishRequest {
  Bytes topic, payload;
  std::uint8_t qos = 1;
  bool retain = false;
  std::uint64_t expires_s = 0;  // 0 if the message does not expire.
  Bytes properties;             // Of MQTT 5, encoded.
};

Result<PublishRequest> parse_publish(BytesView body);

}  // namespace naru::broker
