// broker/sink/batch_queue.hpp
//
// BatchQueue forms the batches of one connection to a service, and decides what follows a failure.
// One batch is in flight at a time, and its unfinished items are sent again before any later item.
// A batch that the service rejects as a whole is halved until the rejected record is alone.
// That record's key is then odd: its items go into separate batches, which take turns with those of
// the other keys. So the halving for its further bad records does not delay them. With
// keeps_lane_order, the key's whole lane is odd.
//
// No IO. Lives on the sink's thread. Owned by ServiceTarget. Bounded by SinkSettings.
#pragma once

#include <array>
#include <deque>
#include <list>
#include <optional>
#include <vector>

#include <boost/unordered/unordered_flat_map.hpp>
#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/sink/sink_feed.hpp"
#include "broker/sink/throttle_wait.hpp"
#include "storage/base/back_off.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

struct BatchItem {
  enum class Fate : std::uint8_t { pending, delivered, rejected };

  SinkPlace place;
  std::uint32_t parts = 1;  // How many parts of the record `data` holds.
  Fate fate = Fate::pending;
  std::uint64_t key_hash = 0;
  std::uint64_t origin = 0;  // The low half of the id of the node that received it.
  std::uint64_t run = 0;     // As in SinkRecord.
  WallMillis received_at = 0;
  std::uint64_t committed = 0;  // The sink has committed at least this offset in the lane.
  Bytes data{};                 // As the service encodes it. After reject(), the reason.

  void reject(Bytes why) {
    fate = Fate::rejected;
    data = std::move(why);
  }
};

// What became of the items that are still pending after a request.
struct BatchAttempt {
  Bytes error{};              // Empty if they can be sent at once.
  bool is_rejected = false;   // Set if at least one of them will never be accepted.
  Duration retry_after{0};    // The wait that the service asks for.
  bool is_throttled = false;  // Set if the service limits the rate of requests.
};

struct BatchLimits {
  std::uint64_t records = 1;
  std::uint64_t bytes = 0;  // A larger item is sent alone.
  Millis wait{0};           // For more items, from the first one on.
  // Set for a service that can fail one item of a batch and accept the next one.
  bool one_per_key = false;
  // Set if the service recognizes a repeated batch only while it has the same items.
  bool has_idempotency_key = false;
  // Set for a service that needs the order of each lane, and not only that of each key.
  bool keeps_lane_order = false;
};

class BatchQueue {
 public:
  static constexpr Seconds retry_after_max{120};  // SinkCore gives up after five minutes.

  BatchQueue(BatchLimits limits, Rng rng) : limits_(limits), rng_(rng) {}

  void add(BatchItem item, Instant now);
  // Sends the items that are queued now without waiting for more.
  void flush(Instant now);
  // Returns the next batch, or none. Each batch comes back through on_attempt().
  std::vector<BatchItem> next(Instant now);
  // Returns the items that are delivered or rejected.
  std::vector<BatchItem> on_attempt(std::vector<BatchItem> batch, const BatchAttempt& attempt,
                                    Instant now);

  Instant deadline() const;  // From when next() returns a batch.
  bool is_sending() const {
    return is_in_flight_ || !tracks_[usual].retries.empty() || !tracks_[odd].retries.empty();
  }

 private:
  // All unfinished items of an order key are in one track.
  struct Track {
    std::deque<BatchItem> ready;
    std::uint64_t ready_bytes = 0;
    std::vector<std::vector<BatchItem>> retries;  // The last one is sent first.
    Instant due_at{};
  };
  static constexpr std::size_t usual = 0, odd = 1;

  Instant deadline_of(const Track& track) const;
  // Items with the same order key must be sent in order.
  std::uint64_t order_key(const BatchItem& item) const {
    return limits_.keeps_lane_order ? item.place.lane : item.key_hash;
  }
  void set_key_aside(std::uint64_t key, Instant now);
  void make_ready(BatchItem item, Instant due_at);
  void release_key(std::uint64_t key_hash, Instant now);
  void schedule_retry(std::vector<BatchItem> batch, const BatchAttempt& attempt, Instant now);

  const BatchLimits limits_;
  Rng rng_;
  BackOff back_off_{Millis{100}, Seconds{5}};
  ThrottleWait throttle_;
  std::array<Track, 2> tracks_;
  std::size_t current_ = usual;  // The track of the latest batch.
  boost::unordered_flat_set<std::uint64_t> odd_keys_;
  Instant forget_odd_keys_at_{};
  // With one_per_key: the keys that have an item in a track or in a batch, and their later items.
  boost::unordered_flat_map<std::uint64_t, std::list<BatchItem>> blocked_;
  // Set when a batch has failed; cleared when it is sent again. Both tracks wait meanwhile.
  std::optional<Instant> retry_at_;
  bool is_in_flight_ = false;
};

}  // namespace naru::broker
