// broker/session/publish/dead_letter.hpp
//
// A dead letter on its way back through its rule, and what came of several of them.
//
// Sans-IO values.
#pragma once

#include "broker/rules/stream_note.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

struct DeadLetter {
  Bytes key;
  StreamNote note = StreamNote::none;
  Bytes note_text;
  storage::MessageRef message;
  bool is_sink_removed = false;  // Set if the sink that rejected it no longer reads that stream.
};

// Begins the note of a message that a bridge could not send.
inline Bytes bridge_note(BytesView local_client_id) { return "bridge " + Bytes{local_client_id}; }
inline bool is_bridge_note(BytesView note) { return note.starts_with(bridge_note({})); }

struct Redriven {
  std::uint64_t taken = 0;     // By their rules, on their way to streams.
  std::uint64_t dead = 0;      // Dead letters again.
  std::uint64_t left_out = 0;  // `where` does not want them now.
};

}  // namespace naru::broker
