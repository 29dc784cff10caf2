// storage/tables/stream_records.hpp
//
// Rows and records of streams: what was appended and trimmed, how far sequences and consumers
// are.
//
// Sans-IO values, each with one description of its fields for encoding and decoding. Frozen: a
// released body never changes (storage/tables/records.hpp).
#pragma once

#include <cstdint>
#include <vector>

#include "storage/base/archive.hpp"
#include "storage/base/bytes.hpp"

namespace naru::storage {

struct StreamRow {
  Bytes key;
  std::uint64_t sequence = 0;  // Per (stream, key), without gaps; from 1, or above forgotten keys.
  std::uint8_t note = 0;       // broker/rules/stream_note.hpp; 0 = none.
  Bytes note_text;
  SharedBytes message;
  template <class Archive>
  void fields(Archive& a) {
    a(key, sequence, note, note_text, message);
  }
};
struct StreamAppended {
  Bytes stream;
  std::uint64_t offset = 0;  // Per (stream, lane), from 1, without gaps.
  StreamRow row;
  bool once = false;  // As in Enqueued.
  template <class Archive>
  void fields(Archive& a) {
    a(stream, offset, row, once);
  }
};
// Everything before first_offset is gone.
struct StreamTrimmed {
  Bytes stream;
  std::uint64_t first_offset = 1;
  template <class Archive>
  void fields(Archive& a) {
    a(stream, first_offset);
  }
};
// How far the sequences of keys had come at an offset, so that a start reads only what follows.
struct KeySequence {
  Bytes key;
  std::uint64_t sequence = 0;
  std::uint64_t last = 0;  // The offset of its newest record.
  template <class Archive>
  void fields(Archive& a) {
    a(key, sequence, last);
  }
};
struct StreamMarked {
  Bytes stream;
  std::uint64_t offset = 0;
  std::uint64_t first_offset = 1;
  std::vector<KeySequence> keys;
  // Keys whose newest record lies before this have made room for others; 0: none. Whoever is new
  // or comes back goes on above the highest sequence of those, so that none has one twice.
  std::uint64_t forgotten_before = 0;
  std::uint64_t forgotten_sequence = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(stream, offset, first_offset, keys, forgotten_before, forgotten_sequence);
  }
};
// Consecutive records, after which the time of receipt steps back. The run begins where the
// previous one ends.
struct TimeRun {
  std::uint64_t end = 0;
  std::uint64_t newest = 0;  // The latest time of receipt.
  bool is_sorted = true;     // Cleared when runs are merged.
  template <class Archive>
  void fields(Archive& a) {
    a(end, newest, is_sorted);
  }
};
// Precedes a StreamMarked, because a start does not read the marked records.
struct TimeRunsPut {
  Bytes stream;
  std::vector<TimeRun> runs;
  template <class Archive>
  void fields(Archive& a) {
    a(stream, runs);
  }
};
// No record from `offset` up to the next date is appended after the store time `until`. A date is
// committed with its first record.
struct StreamDated {
  Bytes stream;
  std::uint64_t offset = 0;
  std::uint64_t until = 0;  // Modulo 2^64, since it can precede the start of a node's store time.
  template <class Archive>
  void fields(Archive& a) {
    a(stream, offset, until);
  }
};

struct RecordSpan {
  enum class Size : std::uint8_t {
    exact,
    upper_bound,  // A trim has deleted its first records.
    unread,       // Loaded without being read: `bytes` is an estimate, and its times are unknown.
  };

  std::uint64_t begin = 0, end = 0;
  std::uint64_t bytes = 0;        // Of keys and messages.
  std::uint64_t received_at = 0;  // The latest of its records.
  std::uint64_t appended_at = 0;  // The store time of its last record; 0 until it is dated.
  Size size = Size::exact;
  template <class Archive>
  void fields(Archive& a) {
    a(begin, end, bytes, received_at, appended_at, size);
  }
};

// Precedes a StreamMarked, and covers at least the marked records.
struct StreamSized {
  Bytes stream;
  std::vector<RecordSpan> spans;
  std::uint64_t first_date = 0;  // The dates before this offset are erased.
  template <class Archive>
  void fields(Archive& a) {
    a(stream, spans, first_date);
  }
};

struct ConsumerPut {
  Bytes stream;
  Bytes consumer;
  Bytes cursor;  // Empty: it is forgotten.
  template <class Archive>
  void fields(Archive& a) {
    a(stream, consumer, cursor);
  }
};

// An envelope whose parts are appended one after another, each in its time; one at most for a key
// of a stream.
struct PaceRow {
  SharedBytes message;
  Bytes split;                 // The array's name.
  std::uint64_t every = 0;     // Milliseconds.
  std::uint64_t begun_at = 0;  // Store time, when its first part was appended.
  std::uint32_t next = 0;      // The first that is not appended yet, from 0.
  std::uint32_t parts = 0;
  template <class Archive>
  void fields(Archive& a) {
    a(message, split, every, begun_at, next, parts);
  }
};
struct PacePut {
  Bytes stream;
  Bytes key;
  PaceRow row;
  template <class Archive>
  void fields(Archive& a) {
    a(stream, key, row);
  }
};
struct PacePassed {
  Bytes stream;
  Bytes key;
  std::uint32_t next = 0;  // 0: all of its parts are appended.
  template <class Archive>
  void fields(Archive& a) {
    a(stream, key, next);
  }
};

}  // namespace naru::storage
