// test/sim/peer_network.cpp
#include "test/sim/peer_network.hpp"

#include <algorithm>

#include "storage/base/check.hpp"

namespace naru::test {

using broker::MemberNumber;

class PeerNetwork::Process final : public LinkEnds {
 public:
  Process(PeerNetwork& network, MemberNumber its_number, SimNode& its_node)
      : number(its_number),
        node(its_node),
        incarnation(++network.starts_),
        ends(network.size()),
        network_(network) {}

  End& end(MemberNumber peer) { return ends[peer - 1u]; }
  const End& end(MemberNumber peer) const { return ends[peer - 1u]; }

  Instant leased_until(MemberNumber peer) const override {
    const auto& link = end(peer).link;
    return link ? link->leased_until() : Instant{};
  }
  Instant peer_leased_until(MemberNumber peer) const override {
    const auto& link = end(peer).link;
    return link ? link->peer_leased_until() : Instant{};
  }
  void lend(MemberNumber peer, bool lends) override {
    if (auto& link = end(peer).link) link->lend(lends);
  }
  cluster::LinkProgress progress(MemberNumber peer) const override {
    const auto& link = end(peer).link;
    return link ? link->progress() : cluster::LinkProgress{};
  }
  void hold(MemberNumber peer, bool is_held) override {
    if (auto& link = end(peer).link) link->hold(is_held);
  }
  void give_up(MemberNumber peer) override {
    network_.check_lease(*this, peer);
    network_.give_up(*this, peer);
  }

  const MemberNumber number;
  SimNode& node;
  const std::uint32_t incarnation;
  std::vector<End> ends;  // By the peer's number less 1.
  Instant awake_at;

 private:
  PeerNetwork& network_;
};

PeerNetwork::PeerNetwork(std::size_t nodes, double stall, Rng rng)
    : stall_(stall), rng_(rng), processes_(nodes), pipes_(nodes * nodes) {}

PeerNetwork::~PeerNetwork() = default;

// ---- faults ------------------------------------------------------------------------------------

void PeerNetwork::stall(MemberNumber from, MemberNumber to, Instant until) {
  Instant& stalled_until = pipe(from, to).stalled_until;
  stalled_until = std::max(stalled_until, until);
}

bool PeerNetwork::is_stalled(MemberNumber a, MemberNumber b) const {
  return now_ < pipes_[index_of(a, b)].stalled_until || now_ < pipes_[index_of(b, a)].stalled_until;
}

// Between two nodes, one way or both; or between two halves of the cluster.
void PeerNetwork::disturb(Instant now) {
  const auto a = static_cast<MemberNumber>(1 + rng_.below(size()));
  const auto b = static_cast<MemberNumber>(1 + rng_.below(size()));
  const Instant until = soon(now, rng_.chance(0.5) ? 300 : 8'000);
  const bool is_partition = rng_.chance(0.5 / static_cast<double>(size()));
  const bool is_one_way = rng_.chance(0.3);
  const std::uint64_t halves = rng_.next();
  const bool is_slow = rng_.chance(0.2);
  for (MemberNumber from = 1; from <= size(); ++from) {
    for (MemberNumber to = 1; to <= size(); ++to) {
      const bool is_hit = is_partition
                              ? ((halves >> from ^ halves >> to) & 1) != 0
                              : (from == a && to == b) || (from == b && to == a && !is_one_way);
      if (is_hit && from != to) is_slow ? slow_down(from, to, until) : stall(from, to, until);
    }
  }
}

void PeerNetwork::pause(MemberNumber node, Instant until) {
  const Instant awake_at = soon(until, 100);
  if (const auto& process = processes_[node - 1u]) process->awake_at = awake_at;
  for (MemberNumber other = 1; other <= size(); ++other) {
    if (other == node) continue;
    stall(node, other, awake_at);
    stall(other, node, awake_at);
  }
}

// Most peers get a reset at once. The others notice the silence.
void PeerNetwork::on_dead(MemberNumber node, Instant now) {
  processes_[node - 1u].reset();
  for (MemberNumber other = 1; other <= size(); ++other) {
    if (rng_.chance(0.7)) pipe(node, other).reset_at = soon(now, 5);
  }
}

// ---- one step ----------------------------------------------------------------------------------

void PeerNetwork::step(const Nodes& nodes, Instant now) {
  now_ = now;
  if (rng_.chance(stall_)) disturb(now);
  for (MemberNumber number = 1; number <= size(); ++number) {
    SimNode* const node = nodes[number - 1u];
    std::unique_ptr<Process>& process = processes_[number - 1u];
    if (node == nullptr) continue;
    if (!process) {
      process = std::make_unique<Process>(*this, number, *node);
      node->use_links(*process);
    }
    if (now < process->awake_at) continue;
    node->set_time(now);
    for (const auto& [to, mail] : node->take_mail()) {
      End& end = process->end(to);
      if (end.link && end.is_open) NARU_CHECK(end.link->send(mail));
    }
    for (MemberNumber peer = 1; peer <= size(); ++peer) {
      if (peer != number) run(*process, peer);
    }
    node->check_liveness();
  }
  for (MemberNumber a = 1; a <= size(); ++a) {
    for (MemberNumber b = a + 1; b <= size(); ++b) connect(a, b);
  }
}

void PeerNetwork::run(Process& process, MemberNumber peer) {
  follow_membership(process, peer);
  End& end = process.end(peer);
  if (now_ >= end.breaks_at) give_up(process, peer);
  receive(process, peer);
  if (!end.link || !end.is_connected) return;
  end.link->on_time(process.node.time());
  if (end.link->is_broken()) return disconnect(process, peer, true);
  constexpr Millis slow_latency{150};
  constexpr Duration slow_time_per_byte{5};
  const bool is_slow = now_ < pipe(process.number, peer).slow_until;
  auto& segments = pipe(process.number, peer).segments;
  while (!end.link->output().empty()) {
    Instant at = soon(now_, rng_.chance(0.05) ? 100 : 2);
    if (is_slow) at = at + slow_latency;
    if (!segments.empty()) at = std::max(at, segments.back().first);
    if (is_slow) at = at + slow_time_per_byte * std::ssize(end.link->output());
    segments.emplace_back(at, std::exchange(end.link->output(), {}));
  }
}

void PeerNetwork::receive(Process& process, MemberNumber peer) {
  End& end = process.end(peer);
  Pipe& in = pipe(peer, process.number);
  if (!end.link || !end.is_connected) return in.segments.clear();
  if (now_ < in.stalled_until) return;
  const std::uint64_t acknowledged = end.link->progress().acknowledged;
  while (!in.segments.empty() && in.segments.front().first <= now_) {
    end.link->receive(in.segments.front().second, process.node.time());
    in.segments.pop_front();
    dispatch(process, peer);
  }
  if (process.progress(peer).acknowledged > acknowledged) process.node.on_acknowledged();
  if (now_ >= in.reset_at) disconnect(process, peer, true);
}

void PeerNetwork::dispatch(Process& process, MemberNumber peer) {
  End& end = process.end(peer);
  if (!end.link) return;
  for (const cluster::LinkEvent& event : std::exchange(end.link->events(), {})) {
    if (const auto* const message = std::get_if<cluster::LinkMessage>(&event)) {
      process.node.hear(peer, message->bytes, now_);
    } else if (std::holds_alternative<cluster::LinkOpened>(event)) {
      end.is_open = true;
      // Again, while the two exchange their routes.
      if (stall_ != 0 && rng_.chance(0.1)) end.breaks_at = soon(now_, 100);
      process.node.meet(peer);
    } else if (std::holds_alternative<cluster::LinkLost>(event)) {
      end.is_open = false;
      ++losses_;
      process.node.lose(peer);
    }
  }
}

void PeerNetwork::follow_membership(Process& process, MemberNumber peer) {
  End& end = process.end(peer);
  const bool is_down = !processes_[peer - 1u];
  const bool is_silent = is_down || is_stalled(process.number, peer);
  if (is_silent && (!end.is_silent || (is_down && end.dead_at == Instant::never()))) {
    // Other nodes may still reach a peer behind one stalled link.
    if (is_down || rng_.chance(0.8)) end.dead_at = soon(now_ + Millis{300}, 2'000);
  }
  end.is_silent = is_silent;
  if (!is_silent) end.dead_at = Instant::never();
  const bool was_dead = end.is_dead;
  end.is_dead = now_ >= end.dead_at || (was_dead && !rng_.chance(0.1));
  if (end.is_dead == was_dead && end.is_dead != end.link.has_value()) return;
  if (!process.node.keeps_links(peer, end.is_dead)) {
    process.give_up(peer);
    end.link.reset();
  } else if (!end.link) {
    cluster::LinkSettings settings;
    settings.self = SimNode::id_of(process.number);
    settings.peer = SimNode::id_of(peer);
    settings.incarnation = process.incarnation;
    settings.first_number = std::uint64_t{++starts_} << 32;
    end.link.emplace(settings);
  }
}

// ---- connections -------------------------------------------------------------------------------

void PeerNetwork::connect(MemberNumber a, MemberNumber b) {
  const auto is_ready = [this](MemberNumber node, MemberNumber peer) {
    const auto& process = processes_[node - 1u];
    return process && process->end(peer).link && !process->end(peer).is_connected;
  };
  if (!is_ready(a, b) || !is_ready(b, a) || is_stalled(a, b) || !rng_.chance(0.1)) return;
  for (const auto& [node, peer] : {std::pair{a, b}, std::pair{b, a}}) {
    Process& process = *processes_[node - 1u];
    pipe(node, peer) = {};
    End& end = process.end(peer);
    end.is_connected = true;
    if (end.link) end.link->connected(process.node.time());
  }
}

void PeerNetwork::disconnect(Process& process, MemberNumber peer, bool is_surprise) {
  End& end = process.end(peer);
  if (!end.link || !std::exchange(end.is_connected, false)) return;
  end.link->disconnected();
  pipe(process.number, peer).reset_at = soon(now_, 5);
  if (is_surprise && end.is_open) process.node.on_link_reset(peer);
}

void PeerNetwork::give_up(Process& process, MemberNumber peer) {
  End& end = process.end(peer);
  end.breaks_at = Instant::never();
  if (!end.link) return;
  end.link->give_up();
  dispatch(process, peer);
  disconnect(process, peer, false);
}

void PeerNetwork::check_lease(const Process& process, MemberNumber peer) {
  constexpr Millis drift_max{5};  // Of two clocks, within one lease.
  const auto& other = processes_[peer - 1u];
  if (!other || !process.end(peer).is_open || !other->end(process.number).is_open) return;
  if (!other->node.relies_on(process.number, now_ + drift_max)) return;
  violations_.push_back("node " + std::to_string(process.number) + " dropped node " +
                        std::to_string(peer) + ", which still held a lease");
}

// ---- state -------------------------------------------------------------------------------------

bool PeerNetwork::is_whole() const {
  for (MemberNumber node = 1; node <= size(); ++node) {
    const auto& process = processes_[node - 1u];
    if (!process && !unused_.contains(node)) return false;
    for (MemberNumber peer = 1; process && peer <= size(); ++peer) {
      if (peer != node && process->end(peer).is_open == unused_.contains(peer)) return false;
    }
  }
  return true;
}

bool PeerNetwork::stands_still(Instant now) const {
  const auto is_interrupted = [](const End& end) {
    return end.is_open && (!end.is_connected || end.is_dead);
  };
  return std::ranges::any_of(pipes_,
                             [&](const Pipe& each) {
                               return now < std::max(each.stalled_until, each.slow_until);
                             }) ||
         std::ranges::any_of(processes_, [&](const auto& process) {
           return process && std::ranges::any_of(process->ends, is_interrupted);
         });
}

bool PeerNetwork::idle() const {
  const auto has_mail = [](const End& end) {
    if (!end.link) return false;
    const auto [acknowledged, sent] = end.link->progress();
    return acknowledged != sent;
  };
  return is_whole() && std::ranges::none_of(processes_, [&](const auto& process) {
           return process && std::ranges::any_of(process->ends, has_mail);
         });
}

}  // namespace naru::test
