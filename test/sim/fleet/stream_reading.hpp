// test/sim/fleet/stream_reading.hpp
//
// Reads a whole stream through the API of the fleet's broker.
#pragma once

#include "test/sim/fleet/world.hpp"

namespace naru::test {

struct ReadRecord {
  Bytes key, topic, payload;
  std::uint64_t sequence = 0;
  WallMillis received_at = 0;
  std::uint16_t lane = 0;
  std::uint64_t offset = 0;
  // Set if the record is a car's report.
  const Car* car = nullptr;
  std::size_t serial = 0;
};

struct StreamReading {
  WallMillis asked_at = 0;
  bool is_complete = false;         // False if a page has failed or has lacked a lane.
  std::vector<ReadRecord> records;  // Those of one key are in the order of the stream.
};

// Calls `done` once, in a later step. Each car's report counts as a sighting.
void read_stream(World& world, BytesView stream, std::function<void(const StreamReading&)> done);

}  // namespace naru::test
