// broker/api/sinks/resend_count.hpp
//
// ResendCount counts the records of one lane that a sink would send again after a rewind.
//
// Shard 0 and the reader thread use it in turns.
#pragma once

#include "broker/sink/resend_filter.hpp"

namespace naru::broker {

class ResendCount {
 public:
  // `lane` has the sink's position before the rewind to the offset `point`.
  ResendCount(const Bytes& stream, const Bytes& sink, SinkLane lane, std::uint64_t point);

  // Reads about 2 MiB at most.
  Result<void> step(const storage::KvStore& store);
  bool is_done() const { return lane_.next >= end_; }
  // An upper bound until is_done().
  std::uint64_t records() const {
    return counted_ + (is_done() ? 0 : lane_.gaps.count(lane_.next, end_));
  }

 private:
  Bytes stream_;
  ResendFilter filter_;
  SinkLane lane_;  // Its position is the first offset that is not counted yet.
  std::uint64_t end_;
  std::uint64_t counted_ = 0;
};

}  // namespace naru::broker
