// broker/rules/stream_note.hpp
//
// StreamNote is what a record says of itself: why it is a dead letter, or that it is an envelope
// and stands for many. Its text begins with the rule's name.
//
// Sans-IO values. Stored and sent between nodes, so append only.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

inline constexpr std::string_view dead_letter_stream = "dead-letter";
// Holds no records: what is appended to it is merged into the state of the device with that key.
inline constexpr std::string_view state_stream = "$state";
// Holds no records either: it leads to the queue of the bridge whose local client id is the key.
inline constexpr std::string_view bridge_stream = "$bridge";

enum class StreamNote : std::uint8_t {
  none,
  key_missing,
  not_json,  // Or not what `payload` says it is.
  key_too_long,
  too_many_keys,
  wrong_type,  // An operation found a value of another kind than it takes.
  not_split,   // There is no array at `split`, or one that would make too much of it.
  envelope,    // No dead letter: broker/rules/expansion.hpp.
  refused,     // By the target of a sink: too large, for instance.
  no_topic,    // The target has no such topic, or not for us.
  paced,       // An envelope on its way to its lane, which appends its parts one after another.
  // A former dead letter that only one sink reads. The text is "sink NAME", or "sink NAME: SPLIT"
  // for an envelope. A PartList can follow.
  redriven,
};
std::string_view name(StreamNote note);
constexpr bool is_dead(StreamNote note) {
  return note != StreamNote::none && note != StreamNote::envelope && note != StreamNote::paced &&
         note != StreamNote::redriven;
}

struct NoteText {
  BytesView rule;
  BytesView text;
  // The rule, and the number of the key if a message makes records for several. With the message's
  // origin, it identifies a record that is sent again.
  BytesView source;
};
// "RULE: TEXT" or "RULE#NUMBER: TEXT", as note_text has it; names of rules hold neither sign.
NoteText parse_note_text(BytesView note_text);

// What an envelope's note says: which array makes records, and how long after one another.
struct SplitNote {
  BytesView split;
  std::uint64_t every = 0;  // Milliseconds; 0: all at once.
};
Bytes text_of(BytesView rule, const SplitNote& note);
SplitNote parse_split_note(StreamNote note, BytesView note_text);

// In the place of a rule's name: which sink could not deliver it, and what it was in its stream.
struct SinkNote {
  BytesView sink, stream;
  BytesView split;  // Of an envelope the array's name; else empty.
};
Bytes text_of(const SinkNote& note);
std::optional<SinkNote> parse_sink_note(BytesView rule);

// Returns the array that makes a stored record an envelope, or an empty string.
BytesView split_of(StreamNote note, BytesView note_text);
// Returns false if the record was redriven to another sink.
bool is_for_sink(StreamNote note, BytesView note_text, BytesView sink);

}  // namespace naru::broker
