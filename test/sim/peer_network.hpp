// test/sim/peer_network.hpp
//
// PeerNetwork is what lies between the simulated nodes of a cluster: for each pair of them a link
// that keeps its order and loses nothing, until it stands still for longer than the lease. Half of
// that makes a node doubt what it knows of the other; then both give it up, each in its own time,
// and what was under way is gone.
//
// Sans-IO: time goes in, a seed decides. Lives on one thread. Owned by ClusterSimulation; the nodes
// it is shown must outlive their use. Bounded by what the nodes say.
#pragma once

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "storage/base/rng.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

class PeerNetwork {
 public:
  using MemberNumber = broker::MemberNumber;
  static constexpr Millis lease{1'500};

  using Nodes = std::vector<SimNode*>;  // By member number less 1; nullptr: it is down.

  PeerNetwork(std::size_t nodes, double stall, Rng rng)
      : nodes_(nodes), stall_(stall), rng_(rng), lines_(nodes * nodes), awake_at_(nodes) {}

  // Takes what the nodes have to say, and brings what has arrived.
  void step(const Nodes& nodes, Instant now);
  // Its process has ended; the others find out.
  void on_dead(MemberNumber node, Instant now);
  // Its process stands still, and learns of nothing until then. Others come to miss it.
  void pause(MemberNumber node, SimNode& process, Instant until, Instant now);
  // A number that no node has now, or will ever have again, does not count for is_whole().
  void set_unused(MemberNumber node, bool is_unused) {
    is_unused ? void(unused_.insert(node)) : void(unused_.erase(node));
  }
  std::size_t size() const { return nodes_; }
  void calm() { stall_ = 0; }
  bool is_whole() const;                 // Everybody is linked with everybody.
  bool stands_still(Instant now) const;  // Some link does.
  bool idle() const;                     // And nothing is under way.
  std::size_t losses() const { return losses_; }

 private:
  using Pair = std::pair<MemberNumber, MemberNumber>;  // From, to.
  struct Line {                                        // One direction.
    std::deque<std::pair<Instant, Bytes>> mail;
    bool open = false;                    // The reader has not given it up.
    Instant doubt_at = Instant::never();  // Then it has heard nothing for half the lease.
    bool doubted = false;
    Instant lost_at = Instant::never();   // Then it gives it up.
    Instant death_at = Instant::never();  // Then it hears from the others that the writer is dead.

    bool rests() const {
      return mail.empty() && !doubted &&
             std::min({doubt_at, lost_at, death_at}) == Instant::never();
    }
  };

  void carry(const Pair& pair, Line& line, const Nodes& nodes, Instant now);
  void open_all(const Nodes& nodes, Instant now);
  void disturb(Instant now);
  // One direction, though both sides come to doubt the link: what is asked there is not answered.
  void stall(const Pair& pair, Instant until, Instant now);
  bool is_paused(MemberNumber node, Instant now) const { return now < awake_at_[node - 1u]; }
  Line& line_of(MemberNumber from, MemberNumber to) {
    return lines_[(from - 1u) * nodes_ + (to - 1u)];
  }
  template <class Visitor>
  void each_line(Visitor&& visit) {
    for (MemberNumber from = 1; from <= nodes_; ++from) {
      for (MemberNumber to = 1; to <= nodes_; ++to) {
        if (from != to) visit(Pair{from, to}, line_of(from, to));
      }
    }
  }
  bool stands_still(const Pair& pair, Instant now) const;
  Instant soon(Instant now, std::uint64_t most_ms) {
    return now + Millis{static_cast<std::int64_t>(rng_.below(most_ms + 1))};
  }

  std::size_t nodes_;
  double stall_;
  Rng rng_;
  std::vector<Line> lines_;                // By from, then to; nobody has one to itself.
  std::map<Pair, Instant> stalled_until_;  // One direction each.
  std::vector<Instant> awake_at_;          // By node: that time, or long ago.
  std::set<MemberNumber> unused_;
  std::size_t losses_ = 0;
};

}  // namespace naru::test
