// broker/session/context/telemetry_beat.hpp
//
// TelemetryBeat decides when a shard's telemetry waits for a batch. Below saturation, a node spends
// most of its time on wake-ups and syncs, and a batch shares them.
//
// Telemetry waits only while several publishers keep the node busy. Anything else that somebody
// waits for goes at once, and takes the waiting telemetry along. So does a publisher that has only
// just published, since it may be waiting for each PUBACK.
//
// In a replicated cluster, the beats follow the clock on which the members agree. All nodes send
// their hops on the beat, and propose shortly after it. A message therefore waits once.
//
// No IO. Used on one shard. Owned by LaneUnits.
#pragma once

#include <array>
#include <map>
#include <vector>
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/hop/hop_batches.hpp"

namespace naru::broker {

class TelemetryBeat {
 public:
  enum class Stage : std::uint8_t { hops, proposals };
  static constexpr WallMillis hurried_within = 50;
  static constexpr std::size_t publishers_min = 4;

  explicit TelemetryBeat(const ShardSettings& settings) : settings_(settings) {}

  void begin_turn(Instant now, WallMillis wall);
  // Call for each append that this shard's lanes get.
  void note(const hop::StreamAppend& append);
  // Nothing waits beyond this event loop iteration.
  void hurry() { is_hurried_ = true; }
  bool is_gathering() const { return is_busy_ && !is_hurried_; }

  // Returns true if the stage's work must wait until deadline().
  bool holds(Stage stage, bool has_work);
  // Returns the hops for other nodes, except those that wait.
  std::map<Place, HopBatches::Batch> take_hops(HopBatches& hops);
  Instant deadline() const { return std::min(due_[0], due_[1]); }

 private:
  struct Sender {
    std::uint32_t hash = 0, message = 0;  // The low bits of its newest message's number.
    WallMillis at = 0;
  };
  struct Second {
    WallMillis start = 0;
    std::size_t messages = 0, publishers = 0;
  };

  bool follows_answer(WallMillis published_at) const;

  const ShardSettings& settings_;
  Instant now_;
  WallMillis wall_ = 0;
  std::vector<Sender> senders_;  // By hash. A collision only forgets a sender.
  Second second_;
  bool is_busy_ = false;  // According to the previous second.
  bool is_hurried_ = false;
  std::array<Instant, 2> due_{Instant::never(), Instant::never()};  // By Stage.
  std::map<Place, std::size_t> noted_;                              // The number of waiting hops.
};

}  // namespace naru::broker
