#include "test/sim/peer_network.hpp"

#include <algorithm>

namespace naru::test {

using broker::MemberNumber;

bool PeerNetwork::stands_still(const Pair& pair, Instant now) const {
  const auto found = stalled_until_.find(pair);
  return found != stalled_until_.end() && now < found->second;
}

bool PeerNetwork::stands_still(Instant now) const {
  return std::ranges::any_of(stalled_until_, [&](const auto& each) { return now < each.second; });
}

// Both directions at once, when both sides have given up what was there before.
void PeerNetwork::open_all(const Nodes& nodes, Instant now) {
  for (MemberNumber a = 1; a <= nodes_; ++a) {
    for (MemberNumber b = a + 1; b <= nodes_; ++b) {
      Line& there = line_of(a, b);
      Line& back = line_of(b, a);
      if (there.open || back.open) continue;
      const bool both = nodes[a - 1u] != nullptr && nodes[b - 1u] != nullptr;
      const bool stalls = stands_still({a, b}, now) || stands_still({b, a}, now);
      if (!both || stalls || !rng_.chance(0.1)) continue;
      there = back = Line{};
      there.open = back.open = true;
      nodes[a - 1u]->meet(b);
      nodes[b - 1u]->meet(a);
      if (stall_ == 0 || !rng_.chance(0.2)) continue;
      for (Line* const line : {&there, &back}) {  // Again, while they tell one another everything.
        line->lost_at = soon(now, 100);
        line->death_at = soon(line->lost_at, 2'000);
      }
    }
  }
}

void PeerNetwork::carry(const Pair& pair, Line& line, const Nodes& nodes, Instant now) {
  SimNode* const reader = nodes[pair.second - 1u];
  if (reader == nullptr) {
    line = {};
    return;
  }
  if (is_paused(pair.second, now)) return;
  if (line.open && now >= line.doubt_at) {
    line.doubt_at = Instant::never();
    line.doubted = true;
    reader->doubt(pair.first, true);
  }
  if (line.open && now >= line.lost_at) {
    line.open = line.doubted = false;
    line.mail.clear();
    line.doubt_at = line.lost_at = Instant::never();
    ++losses_;
    reader->lose(pair.first);
  }
  if (!line.open && now >= line.death_at) {
    line.death_at = Instant::never();
    reader->learn_death(pair.first);
  }
  const bool is_answered = !stands_still({pair.second, pair.first}, now);
  if (stands_still(pair, now)) return;
  if (line.open && is_answered && std::exchange(line.doubted, false)) {
    reader->doubt(pair.first, false);
  }
  while (line.open && !line.mail.empty() && line.mail.front().first <= now) {
    const Bytes mail = std::move(line.mail.front().second);
    line.mail.pop_front();
    reader->hear(pair.first, mail, now);
  }
}

void PeerNetwork::stall(const Pair& pair, Instant until, Instant now) {
  Instant& at = stalled_until_[pair];
  at = std::max(at, until);
  const Duration time = at - now;
  for (const Pair& each : {pair, Pair{pair.second, pair.first}}) {
    Line& it = line_of(each.first, each.second);
    if (!it.open || it.lost_at != Instant::never()) continue;
    if (time > lease / 2 && !it.doubted) it.doubt_at = std::min(it.doubt_at, now + lease / 2);
    if (time <= lease) continue;
    it.lost_at = soon(now + lease / 2, 750);
    it.death_at = soon(it.lost_at, 2'000);
  }
}

// Between two nodes, one way or both; or between two halves of the cluster.
void PeerNetwork::disturb(Instant now) {
  const auto a = static_cast<MemberNumber>(1 + rng_.below(nodes_));
  const auto b = static_cast<MemberNumber>(1 + rng_.below(nodes_));
  const Instant until = soon(now, rng_.chance(0.5) ? 300 : 8'000);
  const bool is_split = rng_.chance(0.5 / static_cast<double>(nodes_)),
             is_one_way = rng_.chance(0.3);
  const std::uint64_t halves = rng_.next();
  const auto is_hit = [&](MemberNumber from, MemberNumber to) {
    if (is_split) return ((halves >> from ^ halves >> to) & 1) != 0;
    return (from == a && to == b) || (from == b && to == a && !is_one_way);
  };
  each_line([&](const Pair& pair, Line&) {
    if (is_hit(pair.first, pair.second)) stall(pair, until, now);
  });
}

void PeerNetwork::pause(MemberNumber node, SimNode& process, Instant until, Instant now) {
  process.trust_routes(now + lease / 2);
  awake_at_[node - 1u] = soon(until, 100);  // Its shards are ahead of who looks after its links.
  each_line([&](const Pair& pair, Line&) {
    if (pair.first == node || pair.second == node) stall(pair, awake_at_[node - 1u], now);
  });
}

void PeerNetwork::step(const Nodes& nodes, Instant now) {
  std::erase_if(stalled_until_, [&](const auto& each) { return each.second <= now; });
  if (rng_.chance(stall_)) disturb(now);
  for (MemberNumber from = 1; from <= nodes_; ++from) {
    if (nodes[from - 1u] == nullptr || is_paused(from, now)) continue;
    for (auto& [to, bytes] : nodes[from - 1u]->take_mail()) {
      Line& it = line_of(from, to);
      if (!it.open) continue;
      Instant at = soon(now, rng_.chance(0.05) ? 100 : 2);
      if (!it.mail.empty()) at = std::max(at, it.mail.back().first);
      it.mail.emplace_back(at, std::move(bytes));
    }
  }
  each_line([&](const Pair& pair, Line& it) {
    if (!it.rests()) carry(pair, it, nodes, now);
  });
  for (MemberNumber node = 1; node <= nodes_; ++node) {
    Instant& at = awake_at_[node - 1u];
    if (at == Instant{} || now < at) continue;
    at = {};
    if (nodes[node - 1u] != nullptr) nodes[node - 1u]->trust_routes(Instant::never());
  }
  open_all(nodes, now);
}

// A reset tells most of them at once; else the lease does.
void PeerNetwork::on_dead(MemberNumber node, Instant now) {
  awake_at_[node - 1u] = {};
  each_line([&](const Pair& pair, Line& it) {
    if (pair.second == node) it = {};
    if (pair.first != node || !it.open) return;
    it.lost_at = soon(now, rng_.chance(0.7) ? 5 : 1'500);
    it.doubt_at = std::min(it.lost_at, now + lease / 2);
    it.death_at = soon(it.lost_at, 2'000);
  });
}

bool PeerNetwork::is_whole() const {
  const auto open = std::ranges::count_if(lines_, &Line::open);
  const std::size_t used = nodes_ - unused_.size();
  const auto is_stale = [&](MemberNumber gone) {
    const auto first = lines_.begin() + static_cast<std::ptrdiff_t>((gone - 1u) * nodes_);
    return std::any_of(first, first + static_cast<std::ptrdiff_t>(nodes_),
                       std::mem_fn(&Line::open));
  };
  return static_cast<std::size_t>(open) == used * (used - 1) &&
         std::ranges::none_of(unused_, is_stale);
}

bool PeerNetwork::idle() const {
  return is_whole() &&
         std::ranges::all_of(lines_, [](const Line& each) { return each.mail.empty(); });
}

}  // namespace naru::test
