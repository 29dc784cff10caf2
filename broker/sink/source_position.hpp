// broker/sink/source_position.hpp
//
// SourcePosition is how far a source has read one partition. An offset alone does not say that:
// Kafka assigns the same offsets again after a log is truncated or a topic is recreated.
//
// Sans-IO; values. They live on any thread.
#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Distinguishes a record from another one that takes its offset.
struct RecordMark {
  std::int64_t offset = -1;     // Negative if there is no record.
  std::int64_t timestamp = -1;  // Unix milliseconds; negative if the record has none.
  std::uint32_t checksum = 0;   // Of the key and the value.
  bool operator==(const RecordMark&) const = default;
};

struct SourcePosition {
  std::int64_t offset = -1;  // The next one to read; negative if the group has none.
  RecordMark last{};         // The last record below `offset`, if it is known.
  // The highest timestamp below `offset`: 0 if there is no record, negative if it is not known.
  std::int64_t newest = -1;

  void move_past(const RecordMark& record) {
    *this = {record.offset + 1, record, std::max(newest, record.timestamp)};
  }
  bool operator==(const SourcePosition&) const = default;
};

// Returns the metadata to commit with the position's offset.
Bytes offset_metadata_of(const SourcePosition& position);
// Returns only the offset unless Naru wrote the metadata for this offset. An operator's reset and
// the commit of an earlier release have no such metadata.
SourcePosition parse_source_position(std::int64_t offset, BytesView metadata);

}  // namespace naru::broker
