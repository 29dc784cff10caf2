// broker/replication/host/timed_blocks.hpp
//
// TimedBlocks reads a peer::Frame or a LaneEntry in place. Each is a time followed by Blocks, and
// decode_fields() would copy those.
//
// No IO. Borrows the bytes.
#pragma once

#include <cstdint>

#include "storage/base/byte_reader.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class TimedBlocks {
 public:
  explicit TimedBlocks(BytesView bytes) : in_(bytes), time_(in_.leb()), count_(in_.leb()) {}

  StoreMillis time() const { return time_; }
  // Returns false if visit(BytesView) does, or if the bytes are malformed. Call it once.
  template <class Visit>
  bool each(const Visit& visit) {
    for (std::uint64_t i = 0; i < count_; ++i) {
      const BytesView block = in_.block();
      if (!in_.ok() || !visit(block)) return false;
    }
    return in_.done();
  }

 private:
  ByteReader in_;
  const StoreMillis time_;
  const std::uint64_t count_;
};

}  // namespace naru::broker
