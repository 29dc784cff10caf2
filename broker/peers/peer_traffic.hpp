// broker/peers/peer_traffic.hpp
//
// PeerTraffic keeps what goes between this node and its peers within bounds. What a link has no
// room for waits in order; a peer for whom much waits, whose link is behind, or that says that it
// is busy, is slow, and our shards send it less. And a peer that sends more than our shards get
// done is told so, and held until they have.
//
// Lives on the cluster's thread. Owned by PeerCore, which gives it its ways.
// Bounded by, for each peer: waiting_most of ours, then it is given up like a dead one; of its own
// open_most, what its link grants, and step for each shard.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "broker/session/peer/peer_clock.hpp"
#include "cluster/links/link.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

class PeerTraffic {
 public:
  using NodeId = cluster::NodeId;
  static constexpr std::size_t longest = cluster::LinkSettings{}.message_bytes;
  static constexpr std::size_t waiting_most = 64u << 20, waiting_much = 4u << 20;  // Bytes.
  static constexpr std::size_t open_most = 1u << 20, step = 64u << 10;
  // Whatever is sent waits behind what is under way, a SUBACK's fence too. So much is no matter;
  // twice as much, of which some has taken so long, makes a link behind.
  static constexpr std::uint64_t under_way_little = 2 * cluster::ack_bytes;
  static constexpr Millis under_way_long{500};

  struct Ways {
    std::function<bool(const NodeId&, BytesView)> send;  // False: there is no room.
    std::function<void(const NodeId&)> give_up;
    std::function<void(const NodeId&, bool)> hold;
    std::function<cluster::LinkProgress(const NodeId&)> progress;
  };
  explicit PeerTraffic(Ways ways) : ways_(std::move(ways)) {}

  // ---- ours ----
  void send(const NodeId& to, Bytes mail);  // Behind what waits already.
  bool go_on();                             // True: nothing waits any more for one of them.
  bool waits(const NodeId& to) const { return waiting_.contains(to); }
  // For what has time, piece by piece: mark() behind each, with its size; the next one may go when
  // little of what was sent up to there is under way. Small pieces count together.
  void mark(const NodeId& to, std::size_t bytes);
  bool is_near_mark(const NodeId& to);
  void time_link(const NodeId& to, Instant now);  // Several times a second.
  void lost(const NodeId& peer);
  void lose_all();
  void said(const NodeId& peer, bool is_busy);
  std::vector<NodeId> slow() const;

  // ---- theirs ----
  // A message that one of our shards gets. What this returns is given to worked_off() when the
  // shard has come behind it; 0: nothing is, for once in a while is enough.
  std::size_t came(const NodeId& from, std::size_t shard, std::size_t bytes);
  void worked_off(const NodeId& from, std::size_t bytes);
  PeerClock& clock_of(const NodeId& peer) { return clocks_[peer]; }
  // Of its stream of now, for all threads: a shard could not read some of it.
  const std::shared_ptr<std::atomic<bool>>& unreadable(const NodeId& peer);

 private:
  struct Waiting {
    std::deque<Bytes> mail;
    std::size_t bytes = 0;
    bool is_much = false;  // Until it is empty.
  };
  struct UnderWay {
    std::uint64_t marked = 0, timed = 0;  // Places in the stream.
    Instant since;                        // When it ended at `timed`.
    bool is_behind = false;               // Until it is little, or takes half as long.
    std::size_t unmarked = 0;             // Bytes.
  };
  struct Open {
    std::vector<std::size_t> untold;  // By shard.
    std::size_t bytes = 0;
    bool is_held = false;
  };
  void follow(const NodeId& peer, Open& open);

  const Ways ways_;
  std::map<NodeId, Waiting> waiting_;
  std::map<NodeId, UnderWay> under_way_;
  std::set<NodeId> busy_;
  std::map<NodeId, Open> open_;
  std::map<NodeId, PeerClock> clocks_;
  std::map<NodeId, std::shared_ptr<std::atomic<bool>>> unreadable_;
};

}  // namespace naru::broker
