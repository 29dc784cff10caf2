// broker/session/context/trace_fields.hpp
//
// TraceFields writes the fields of one TraceLine. Every text passes through it, so each is cut,
// is valid UTF-8, and is hidden if it holds a token.
//
// No IO. Any thread.
#pragma once

#include "broker/mqtt/types.hpp"
#include "broker/text/json/json_object_writer.hpp"

namespace naru::broker {

// Returns true if the text contains what looks like a JWT, an API token or a one-time token.
bool holds_token(BytesView text);
// Returns "0x87 (not_authorized)". The name of the code 0 depends on the packet.
Bytes describe_reason(mqtt::ReasonCode code, mqtt::PacketType in);

class TraceFields {
 public:
  static constexpr std::size_t text_bytes_max = 256;

  // These three leave out an empty text, the number 0 and false.
  TraceFields& text(BytesView name, BytesView value);
  TraceFields& nonzero(BytesView name, std::uint64_t value);
  TraceFields& flag(BytesView name, bool is_set);

  TraceFields& number(BytesView name, std::uint64_t value);
  // REQUIRES: `value` is valid JSON.
  TraceFields& json(BytesView name, BytesView value);
  // Leaves out the rest of the name from where parameters can begin, as in "car?token=...".
  TraceFields& user(BytesView name);
  Bytes finish() { return object_.finish(); }

 private:
  JsonObjectWriter object_;
};

}  // namespace naru::broker
