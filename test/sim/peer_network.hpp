// test/sim/peer_network.hpp
//
// PeerNetwork connects the simulated nodes of a cluster. Each pair has one real cluster::Link, with
// its heartbeats and leases, on a modelled TCP connection that is slowed, stalled and reset.
// Membership is a model too: it calls a silent node dead after a random time, or never.
//
// It also checks the leases: no node drops a peer that may still rely on it.
//
// No IO: time goes in, and a seed decides. Used on one thread. A node must outlive its use, which
// ends with on_dead().
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cluster/links/link.hpp"
#include "storage/base/rng.hpp"
#include "test/sim/sim_node.hpp"

namespace naru::test {

class PeerNetwork {
 public:
  using MemberNumber = broker::MemberNumber;
  using Nodes = std::vector<SimNode*>;  // By member number less 1; null while a node is down.

  // `stall` is the chance of a network fault in each step.
  PeerNetwork(std::size_t nodes, double stall, Rng rng);
  ~PeerNetwork();

  // Sends the nodes' mail, delivers what has arrived, and runs their liveness logic.
  void step(const Nodes& nodes, Instant now);
  void on_dead(MemberNumber node, Instant now);
  // The node's process is stopped until then. Its shards resume a little before its links do.
  void pause(MemberNumber node, Instant until);
  // Nothing arrives in this direction until then.
  void stall(MemberNumber from, MemberNumber to, Instant until);
  // Until then, this direction has a latency of 150 ms, and carries 200 KB a second.
  void slow_down(MemberNumber from, MemberNumber to, Instant until) {
    pipe(from, to).slow_until = until;
  }
  // A number that no node has now, or will ever have again, does not count for is_whole().
  void set_unused(MemberNumber node, bool is_unused) {
    is_unused ? void(unused_.insert(node)) : void(unused_.erase(node));
  }
  void calm() { stall_ = 0; }

  std::size_t size() const { return processes_.size(); }
  bool is_whole() const;                 // Every node has a stream to every other.
  bool stands_still(Instant now) const;  // A stream is stalled, slow or has no connection.
  bool idle() const;                     // It is whole, and all mail is acknowledged.
  std::size_t losses() const { return losses_; }
  const std::vector<std::string>& violations() const { return violations_; }

 private:
  // One node's side of a link.
  struct End {
    std::optional<cluster::Link> link;  // Empty while the peer counts as dead.
    bool is_connected = false;
    bool is_open = false;    // The link has a stream.
    bool is_silent = false;  // Membership gets no answers from the peer.
    bool is_dead = false;    // Membership's verdict.
    Instant dead_at = Instant::never();
    Instant breaks_at = Instant::never();  // The node ends the stream, as for a malformed message.
  };
  // One direction of a connection.
  struct Pipe {
    std::deque<std::pair<Instant, Bytes>> segments;
    Instant reset_at = Instant::never();
    Instant stalled_until, slow_until;
  };
  class Process;

  void disturb(Instant now);
  void run(Process& process, MemberNumber peer);
  void receive(Process& process, MemberNumber peer);
  void follow_membership(Process& process, MemberNumber peer);
  void dispatch(Process& process, MemberNumber peer);
  void give_up(Process& process, MemberNumber peer);
  void disconnect(Process& process, MemberNumber peer, bool is_surprise);
  void check_lease(const Process& process, MemberNumber peer);
  void connect(MemberNumber a, MemberNumber b);
  bool is_stalled(MemberNumber a, MemberNumber b) const;
  std::size_t index_of(MemberNumber from, MemberNumber to) const {
    return (from - 1u) * size() + (to - 1u);
  }
  Pipe& pipe(MemberNumber from, MemberNumber to) { return pipes_[index_of(from, to)]; }
  Instant soon(Instant now, std::uint64_t max_ms) {
    return now + Millis{static_cast<std::int64_t>(rng_.below(max_ms + 1))};
  }

  double stall_;
  Rng rng_;
  std::vector<std::unique_ptr<Process>> processes_;  // As Nodes.
  std::vector<Pipe> pipes_;                          // By index_of().
  std::set<MemberNumber> unused_;
  Instant now_;
  std::uint32_t starts_ = 0;  // Of all processes and links, which numbers them.
  std::size_t losses_ = 0;
  std::vector<std::string> violations_;
};

}  // namespace naru::test
