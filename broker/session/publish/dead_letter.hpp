// broker/session/publish/dead_letter.hpp
//
// A dead letter on its way back through its rule, and what came of several of them.
//
// Sans-IO values.
#pragma once

#include "broker/rules/stream_note.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

struct DeadLetter {
  Bytes key;
  StreamNote note = StreamNote::none;
  Bytes note_text;
  storage::MessageRef message;
  bool is_sink_removed = false;  // Set if the sink that rejected it no longer reads that stream.
};
struct Redriven {
  std::uint64_t taken = 0;     // By their rules, on their way to streams.
  std::uint64_t dead = 0;      // Dead letters again.
  std::uint64_t left_out = 0;  // `where` does not want them now.
};

}  // namespace naru::broker
