// broker/session/context/connection_change.hpp
//
// ConnectionChange says for the log that a client has come in or gone, where connection_messages
// asks for that.
//
// Sans-IO values. Made by Front on its shard, gathered in ShardOutput, written by
// broker/shard/loop/connection_log.hpp. Bounded by what one turn of input can cause.
#pragma once

#include <cstdint>

#include "broker/mqtt/types.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct ConnectionChange {
  Bytes client_id, user, address;
  BytesView reason;  // Of its end, a constant; empty: it has come in, and the rest says how.
  mqtt::Version version = mqtt::Version::v3_1_1;
  bool clean_start = false;
  std::uint16_t keep_alive_s = 0;
  std::uint32_t session_expiry_s = 0;
};

// Its socket ended without a word; everything else has the name of its reason code.
inline constexpr BytesView connection_lost = "connection_lost";

BytesView word_of(mqtt::ReasonCode reason);  // Of an end.

}  // namespace naru::broker
