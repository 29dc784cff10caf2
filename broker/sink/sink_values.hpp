// broker/sink/sink_values.hpp
//
// What a sink may do, what becomes of its records, and what is told of it.
//
// Sans-IO values. Any thread.
#pragma once

#include <cstdint>
#include <optional>

#include "broker/sink/sink_feed.hpp"

namespace naru::broker {

struct SinkSettings {
  std::uint64_t records_max = 10'000;
  std::uint64_t bytes_max = 16u << 20;
  // Records of one lane that are read before the next lane gets its turn.
  std::uint64_t turn_records = UINT64_MAX;
  bool buries_unfit = true;      // Records that the target never takes are dead letters...
  bool buries_homeless = false;  // ...and so are those whose topic there is not.
  // The target takes what is sent together or nothing of it: there single records need not go one
  // by one.
  bool is_atomic = false;
  // Set if the sink stalls until the target accepts a newer record (rejection_screen.hpp).
  bool screens_rejections = true;
  // Set if a target that keeps retrying is not replaced, because a new one forms other batches.
  bool keeps_requests = false;
  // Set if the target can store only whole records. It gets all parts of a redriven copy, even if
  // an earlier target of this sink has accepted some.
  bool keeps_records_whole = false;
};

// Why a target does not take a record.
enum class Refusal : std::uint8_t {
  invalid,   // The sink cannot encode it. The target was not asked.
  unfit,     // The target has rejected this very record.
  homeless,  // Its topic is not there, or closed to us.
  together,  // One that was sent with it may be the cause.
};

// How a target may put records together.
struct SinkBatches {
  bool single = false;        // Not at all. It gets one record of each lane at a time, unless it
                              // is atomic.
  std::uint8_t halvings = 0;  // How often the largest batch has been halved.
};

struct SinkCounters {
  std::uint64_t delivered = 0;  // Taken by the target, those that came twice included.
  std::uint64_t buried = 0;     // Made dead letters.
  std::uint64_t lost = 0;       // Retention ended before the target had them.
  std::uint64_t targets = 0;    // Made, the first one included.
};

// What the target does not have yet.
struct SinkLag {
  std::uint64_t records = 0;
  std::optional<WallMillis> oldest;  // When the first of them was received.
  std::uint64_t bytes = 0;           // About.
  std::size_t lanes = 0;             // That this node leads.
};

}  // namespace naru::broker
