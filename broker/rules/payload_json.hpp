// broker/rules/payload_json.hpp
//
// What the payload of a rule's messages is written in, and the same as JSON, which is what
// expressions read and `select` and `split` store.
//
// Sans-IO; pure. Lives on any thread. Bounded by the payload and scan_depth_max levels.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// In the order of the words in the option.
enum class PayloadKind : std::uint8_t { json, cbor, msgpack, raw, protobuf };
BytesView name(PayloadKind kind);

// Binary values become base64. Of raw it is a text, and null where that is no UTF-8. Nothing: the
// payload is not what it is said to be. REQUIRES: neither json nor protobuf.
std::optional<Bytes> json_of(PayloadKind kind, BytesView payload);

}  // namespace naru::broker
