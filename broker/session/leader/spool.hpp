// broker/session/leader/spool.hpp
//
// Spool keeps what other nodes are to store while they are away: a publish is acknowledged when
// its hops to them are on this node's disk, and they follow, in their order, when the node is back.
//
//   taken --its node is there--> sent --stored there--> erased
//     ^                           |
//     +--- lost, or no room ------+   tried again after a second, in order
//
// A node that is lost, or this one, may not know what was stored: it is sent again, and the other
// knows what came to it lately.
//
// It goes to who leads the lanes when it is sent: they may have another home by then.
//
// While something of a node's has not been sent, everything new for it goes the same way, so that
// no publisher's messages overtake one another. QoS 2 publishes of lasting sessions and wills are
// on disk already: their outboxes try again by themselves.
//
// Sans-IO. Lives on one shard. Owned by LaneParts; Publisher gives to it and sends for it.
// Bounded by: settings.spool_bytes; beyond it a publish is refused as on a full disk.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "broker/session/hop/live_sink.hpp"
#include "broker/session/leader/lane_context.hpp"
#include "broker/session/publish/publish_spool.hpp"

namespace naru::broker {

class Publisher;

// A row of it. Nothing: it is not one that this release can read.
std::optional<SpooledHop> read_spooled(BytesView row);
storage::MessageRef message_of(const SpooledHop& hop);  // Null: it has none.
LaneId lane_of_sender(const SpooledHop& hop);           // Whose shard keeps it in order.

class Spool final : public PublishSpool {
 public:
  Spool(LaneContext& context, Publisher& publisher) : context_(context), publisher_(publisher) {}

  std::uint64_t reserve() override;
  void take(MemberNumber home, std::uint64_t number, SpooledHop hop) override;
  MemberNumber holds_up(LaneId lane, MemberNumber home) const override;
  MemberNumber queue_of(LaneId lane, MemberNumber home) const override;
  // A row of an earlier run.
  void load(MemberNumber home, std::uint64_t number, SpooledHop hop) {
    add(queues_[home], number, std::move(hop));
  }
  void on_published(MemberNumber home, std::uint64_t number, bool failed);
  void end_turn();          // Sends what may go.
  void retry(Instant now);  // A few times a second.
  void failed(const SpoolPlace& place) { unerased_.push_back(place); }
  std::uint64_t size() const override { return size_; }

 private:
  struct Entry {
    std::uint64_t number = 0;
    SpooledHop hop;
    std::size_t bytes = 0;
    bool done = false;
  };
  struct Queue {
    std::deque<Entry> entries;  // By number.
    std::size_t unsent = 0;     // Place of the first that is not sent.
    std::size_t open = 0;       // Sent, without an answer.
    bool failed = false;        // One has: when all are answered, they begin again there.
    bool rests = false;         // Until retry().
    std::bitset<cluster::lane_count> lanes;  // Of all entries since it was last empty.
    bool waits() const { return failed || unsent < entries.size(); }
  };
  void add(Queue& queue, std::uint64_t number, SpooledHop hop);
  void send(MemberNumber home, Queue& queue);
  void erase(MemberNumber home, Entry& entry);
  void erase_row(const SpoolPlace& place);

  LaneContext& context_;
  Publisher& publisher_;
  std::map<MemberNumber, Queue> queues_;
  std::vector<SpoolPlace> unerased_;  // The disk was full.
  Instant retry_at_;
  std::uint64_t numbers_ = 0;  // Given in this run.
  std::uint64_t size_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace naru::broker
