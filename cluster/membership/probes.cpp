#include "cluster/membership/probes.hpp"

#include <algorithm>

namespace naru::cluster {

// -- ProbeRound ----------------------------------------------------------------------------------

std::optional<NodeId> ProbeRound::next(const std::map<NodeId, Member>& members, Rng& rng) {
  const auto is_there = [&](const NodeId& node) {
    const auto found = members.find(node);
    return found != members.end() && is_living(found->second.row.state);
  };
  for (int round = 0; round < 2; ++round) {
    while (!rest_.empty()) {
      const NodeId node = rest_.back();
      rest_.pop_back();
      if (is_there(node)) return node;
    }
    for (const auto& [node, member] : members) {
      if (is_living(member.row.state)) add(node, rng);
    }
  }
  return std::nullopt;
}

void ProbeRound::add(const NodeId& node, Rng& rng) {
  if (std::ranges::count(rest_, node) > 0) return;
  rest_.push_back(node);
  std::swap(rest_.back(), rest_[static_cast<std::size_t>(rng.below(rest_.size()))]);
}

void ProbeRound::hurry(const NodeId& node) {
  std::erase(rest_, node);
  rest_.push_back(node);
}

// -- Probes --------------------------------------------------------------------------------------

bool Probes::is_waiting_for(const NodeId& target) const {
  return std::ranges::any_of(probes_,
                             [&](const auto& each) { return each.second.target == target; });
}

std::uint32_t Probes::add(const Probe& probe) {
  probes_[++last_] = probe;
  return last_;
}

std::uint32_t Probes::add(const Relayed& relayed) {
  relayed_[++last_] = relayed;
  return last_;
}

void Probes::clear() {
  probes_.clear();
  relayed_.clear();
}

bool Probes::take_answer(std::uint32_t number, const NodeId& target) {
  const auto found = probes_.find(number);
  if (found == probes_.end() || found->second.target != target) return false;
  probes_.erase(found);
  return true;
}

std::optional<Relayed> Probes::take_relayed(std::uint32_t number, const NodeId& target) {
  const auto found = relayed_.find(number);
  if (found == relayed_.end() || found->second.target != target) return std::nullopt;
  const Relayed relayed = found->second;
  relayed_.erase(found);
  return relayed;
}

void Probes::on_cannot(std::uint32_t number, const NodeId& target) {
  const auto found = probes_.find(number);
  if (found != probes_.end() && found->second.target == target) ++found->second.cannot;
}

std::vector<Probes::Silent> Probes::silent(Instant now) {
  std::vector<Silent> silent;
  for (auto& [number, probe] : probes_) {
    if (probe.ask_others > now) continue;
    probe.ask_others = Instant::never();
    silent.push_back({number, &probe});
  }
  return silent;
}

std::vector<Probe> Probes::take_failed(Instant now) {
  std::vector<Probe> failed;
  for (const auto& [number, probe] : probes_) {
    if (probe.end <= now) failed.push_back(probe);
  }
  std::erase_if(probes_, [now](const auto& each) { return each.second.end <= now; });
  return failed;
}

std::vector<Relayed> Probes::take_unanswered(Instant now) {
  std::vector<Relayed> unanswered;
  for (const auto& [number, relayed] : relayed_) {
    if (relayed.end <= now) unanswered.push_back(relayed);
  }
  std::erase_if(relayed_, [now](const auto& each) { return each.second.end <= now; });
  return unanswered;
}

Instant Probes::next() const {
  Instant next = Instant::never();
  for (const auto& [number, probe] : probes_) next = std::min({next, probe.ask_others, probe.end});
  for (const auto& [number, relayed] : relayed_) next = std::min(next, relayed.end);
  return next;
}

}  // namespace naru::cluster
