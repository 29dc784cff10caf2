// broker/mqtt/transport/websocket_upgrade.hpp
//
// The HTTP request with which a client turns a connection into a WebSocket, and what we answer.
//
// Sans-IO:    pure functions.
// Lives on:   any thread.
// Bounded by: upgrade_bytes_max; a longer request is answered with 431.
// Spec:       RFC 6455 section 4.2; MQTT 5.0 section 6.
#pragma once

#include <cstddef>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::transport {

// Browsers send their cookies along. mosquitto's websockets_headers_size goes up to 65,535.
inline constexpr std::size_t upgrade_bytes_max = 64 * std::size_t{1024};

struct UpgradeRequest {
  std::size_t size = 0;   // Of the whole request; WebSocket frames follow it.
  Bytes key;              // For Sec-WebSocket-Accept.
  BytesView subprotocol;  // The one we choose, mqtt or mqttv3.1.
  Bytes plain_get{};      // With no_upgrade: the target, if there is no Upgrade header at all.
  Bytes forwarded_for{};  // The values of all X-Forwarded-For lines, joined by commas.
};

enum class UpgradeVerdict : unsigned char {
  accepted,
  incomplete,
  malformed,       // 400
  wrong_origin,    // 403
  wrong_method,    // 405
  wrong_protocol,  // 400: it does not offer MQTT.
  no_upgrade,      // 426: no WebSocket is asked for, or another version of it.
  too_large,       // 431
};

// What stands at the start of `bytes`. Origins: those that may ask; empty: any, and none as well.
// `searched` is the size of `bytes` in the last call, if that returned incomplete. With it, a
// request that arrives byte by byte takes linear time.
UpgradeVerdict decode_upgrade(BytesView bytes, const std::vector<Bytes>& origins,
                              UpgradeRequest& out, std::size_t searched = 0);
// `accept`: base64 of the SHA-1 of the key and RFC 6455's fixed text.
Bytes upgrade_reply(BytesView accept, BytesView subprotocol);
// The whole response. REQUIRES: neither accepted nor incomplete.
Bytes upgrade_refusal(UpgradeVerdict verdict);
// A sentence for the log, and the response's body.
BytesView text_of(UpgradeVerdict verdict);

}  // namespace naru::transport
