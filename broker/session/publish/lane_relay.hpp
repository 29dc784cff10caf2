// broker/session/publish/lane_relay.hpp
//
// LaneRelay carries the stored parts of publishes to the leaders of replicated lanes. It keeps each
// part until the leader has answered. When a lane gets a new leader, its parts go there again, in
// order; the leader recognizes by their origin those that its predecessor had committed.
//
// A part's number changes each time it is sent, so an answer to an earlier attempt is ignored.
//
// No IO. Used on one shard. Owned by ReplicatedRouter. Bounded by the publishes in flight, and for
// lanes without a leader by ShardSettings::spool_bytes and by leaderless_max.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <variant>
#include <vector>

#include "broker/session/context/failed_publishes.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/publish/lane_router.hpp"
#include "storage/base/block_deque.hpp"

namespace naru::broker {

class LaneRelay {
 public:
  using Part = LaneHop;

  // A lane that has had no leader for this long is unavailable.
  static constexpr StoreMillis leaderless_max = 10'000;

  LaneRelay(const ShardSettings& settings, ShardOutput& output, HeardFailures& heard)
      : settings_(settings), output_(output), heard_(heard) {}

  // Returns false if a part should be rejected rather than wait for a leader.
  bool accepts(LaneId lane) const;
  // Adds one part for each lane. A leader gets one hop for all its lanes.
  void send(const hop::Enqueue& enqueue, std::span<const LaneId> lanes);
  void send(LaneId lane, Part part);

  static bool is_its_number(std::uint64_t number) { return number >> 63 != 0; }
  // Ends the part that was sent under this number. Returns the number of its open publish, or 0.
  std::uint64_t take_answer(std::uint64_t number);
  // Returns the part's open publish, and keeps the part, if this is the first of two half answers.
  // Returns 0 otherwise.
  std::uint64_t take_first_half(std::uint64_t number);
  // The leader has rejected that part, and so will reject the publisher's later parts for the lane.
  // The next leader would accept them, out of order, so they are never resent. Returns their open
  // publishes. Call before take_answer().
  std::vector<std::uint64_t> doom_later(std::uint64_t number, const PublisherId& publisher);
  // Ends the doomed parts of lanes whose leader has changed, and returns their open publishes.
  std::vector<std::uint64_t> drop_doomed();

  // Call after each change of the view, and after drop_doomed().
  void follow_leaders();
  // Returns true if a lane that has parts is unavailable.
  bool on_time(StoreMillis now);
  bool is_unavailable(LaneId lane) const;
  // Ends the parts for which drops(lane, open publish) is true, and returns their open publishes.
  std::vector<std::uint64_t> drop(const std::function<bool(LaneId, std::uint64_t)>& drops);

  std::size_t size() const { return size_; }
  // Returns true if a part waits for a leader, or for the answer to a repeated attempt.
  bool has_resends() const;

 private:
  struct Entry {
    std::uint64_t number = 0;  // Of the latest attempt; 0 if it has never been sent.
    std::uint64_t open = 0;    // 0 once it is answered.
    Part part;
    std::uint64_t sequence = 0;     // Of its call of send().
    bool is_doomed = false;         // See doom_later().
    bool is_half_answered = false;  // In the latest attempt.
  };
  using Entries = BlockDeque<Entry, 8>;
  struct Lane {
    void erase_answered();

    Place leader = nowhere;
    StoreMillis leaderless_since = 0;
    std::size_t waiting_bytes = 0;  // Added while it has had no leader.
    std::uint64_t resent_through = 0;
    Entries entries;  // Their numbers ascend while it has a leader.
  };

  // A part whose message other parts have brought already adds none of its bytes.
  Entry& add(LaneId lane, Part part, bool counts_message = true);
  // Returns the lane's unanswered entry with this number and those after it, or nothing.
  std::ranges::subrange<Entries::iterator> entries_from(std::uint64_t number);
  Lane& lane_of_number(std::uint64_t number);
  std::uint64_t next_number(LaneId lane);
  // The hops of one Enqueue, as positions in the output, by leader and by whether they are resent.
  using SentHops = std::map<std::pair<Place, bool>, std::size_t>;
  // With `sent`, the parts for one leader share a hop, and so one copy of the message.
  void transmit(LaneId lane, Entry& entry, SentHops* sent = nullptr);

  const ShardSettings& settings_;
  ShardOutput& output_;
  HeardFailures& heard_;
  std::vector<Lane> lanes_;  // Empty unless the cluster is replicated.
  std::uint64_t attempts_ = 0, sends_ = 0;
  std::size_t size_ = 0;
  std::size_t waiting_bytes_ = 0;
  StoreMillis now_ = 0, check_at_ = 0;
};

}  // namespace naru::broker
