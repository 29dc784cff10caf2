// broker/sink/sink_marks.hpp
//
// SinkMarks are how far a target has come in each lane, as a text that the target keeps beside the
// records: both are there, or neither.
//
// Sans-IO; pure. Lives on any thread. Bounded by the lanes: 4,096 bytes while offsets are below
// 2^48, where Kafka takes 4,096 (offset.metadata.max.bytes).
#pragma once

#include <map>
#include <optional>

#include "broker/sink/sink_feed.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct SinkMark {
  std::uint64_t offset = 0;  // After the last record that the target has.
  RewindId rewind = 0;
  bool operator==(const SinkMark&) const = default;
};
using SinkMarks = std::map<LaneId, SinkMark>;

// LANE:OFFSET, separated by commas, in hexadecimal digits. With a rewind that would not fit, so the
// text is then ";OFFSET:REWIND" in base 36 for each lane in turn, or ";" for one without a mark.
Bytes text_of(const SinkMarks& marks);
// Nothing where text_of() could not have made it.
std::optional<SinkMarks> parse_marks(BytesView text);

}  // namespace naru::broker
