// broker/shard/retention/give_way.hpp
//
// The order in which stored data gives way on a disk that is short of space:
//
//   1. records that are past their retention, and that were kept for a sink;
//   2. a session that has been absent for over a week, and whose queue holds over 5 % of the disk;
//   3. the oldest records that every sink has sent, in the streams that follow the disk.
//
// If all of that is gone, the disk fills up and DiskWatch rejects publishes.
//
// The measured free space decides whether anything is deleted. The sizes of records only limit one
// deletion, and overstate its gain. So the caller frees the space, measures again and repeats.
//
// No IO. Any thread.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

inline constexpr Millis forgotten_after = std::chrono::days{7};

// Returns true if a queue is large enough to be ended for space.
constexpr bool is_large_queue(std::uint64_t queue_bytes, std::uint64_t disk_bytes) {
  return queue_bytes > disk_bytes / 20;
}

// What some lanes could give up. Sizes are before compression.
struct DiskYield {
  struct Records {
    std::map<StoreMillis, std::uint64_t> bytes;  // Of spans, by the time of their newest record.
    std::set<Bytes> streams;
  };
  // The queue of a session, or of a shared subscription. A queue and its owners can lie in
  // different lanes.
  struct Queue {
    std::uint64_t bytes = 0;  // 0 unless the queue is large.
    std::size_t owners = 0;
    std::map<Bytes, StoreMillis> absent_since;  // By client id.
  };

  void add(const DiskYield& other);

  Records expired, sent;  // Steps 1 and 3.
  std::map<Bytes, Queue> queues;
  std::uint64_t stream_bytes = 0;  // Of all records.
};

struct DiskLevel {
  std::int64_t headroom = 0;      // Until stream records are rejected.
  std::uint64_t reserve_max = 0;  // Nothing gives way while the headroom is above this.
  std::uint64_t store_bytes = 0;  // The most that deletions can free.
};

// One deletion. Applying it twice deletes no more, so several nodes can order it at once.
struct GiveWay {
  bool empty() const { return *this == GiveWay{}; }
  bool operator==(const GiveWay&) const = default;

  StoreMillis expired_through = 0;  // See DiskYield::Records::bytes.
  std::vector<Bytes> sessions{};
  StoreMillis sent_through = 0;
};

// Returns the headroom below which data gives way.
std::int64_t reserve_of(const DiskLevel& disk, const DiskYield& yield, StoreMillis now);
// Returns an empty order if the disk has room, or if deleting everything would not make room.
// `is_short` is set if the previous order was not empty; the disk then needs more headroom.
GiveWay decide_give_way(const DiskLevel& disk, const DiskYield& yield, StoreMillis now,
                        bool is_short);
// Returns what would give way, in its order, or an empty string.
std::string describe_yield(const DiskYield& yield, StoreMillis now);

}  // namespace naru::broker
