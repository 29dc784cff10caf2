// storage/tables/retained.hpp
//
// The stored form of a retained message: key = topic, value = version 1, the message's version,
// the encoded message. A cleared topic has no row, but for a node in a cluster: there it is one
// without a message, since another node may still have the old one.
//
// Sans-IO; pure.
#pragma once

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/kv/batch.hpp"
#include "storage/tables/message.hpp"

namespace naru::storage {

inline void write_retained(Batch& rows, BytesView topic, std::uint64_t version,
                           const MessageRef& message, bool remembers_clear = false) {
  if (!message && !remembers_clear) return rows.erase(Family::retained, topic);
  Bytes value;
  value.reserve(1 + ByteWriter::leb_bytes_max + (message ? message->encoded().size() : 0));
  ByteWriter writer{value};
  writer.u8(1);
  writer.leb(version);
  if (message) writer.bytes(message->encoded());
  rows.put(Family::retained, topic, value);
}

struct RetainedRow {
  std::uint64_t version = 0;
  MessageRef message;
  bool is_clear = false;
};

// An empty message when the value is not such a row, or is a clear.
inline RetainedRow read_retained(BytesView value) {
  ByteReader in{value};
  const std::uint8_t format = in.u8();
  const std::uint64_t version = in.leb();
  if (!in.ok() || format != 1) return {};
  if (in.empty()) return {version, nullptr, true};
  return {version, Message::decode(Bytes{in.rest()}), false};
}

}  // namespace naru::storage
