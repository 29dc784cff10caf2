#include "cluster/membership/membership.hpp"

#include <algorithm>

#include "storage/base/check.hpp"

namespace naru::cluster {

Membership::Membership(const ClusterId& cluster, const NodeId& self, std::uint32_t incarnation,
                       const Address& here, const MembershipSettings& settings, Rng rng)
    : settings_(settings),
      rng_(rng),
      cluster_(cluster),
      own_{self, {incarnation, 0}, MemberState::alive, here, {}, {}},
      own_links_{self, incarnation, 0, {}},
      table_(settings),
      awareness_(settings.awareness_most) {
  NARU_CHECK(incarnation > 0 && !self.is_nobody());
}

// -- What the edge says --------------------------------------------------------------------------

void Membership::set_cluster(const ClusterId& cluster) {
  if (cluster == cluster_) return;
  cluster_ = cluster;
  cluster_heard_.reset();
  for (const auto& [node, member] : table_.members()) {
    changes_.push_back({node, member.row.state, MemberState::left, false});
  }
  table_.clear();
  suspicions_.clear();
  rumours_.clear();
  probes_.clear();
  dials_.clear();
}

void Membership::set_seeds(std::vector<Address> seeds) {
  if (seeds.size() > settings_.seeds_most) seeds.resize(settings_.seeds_most);
  seeds_ = std::move(seeds);
}

void Membership::set_health(const Health& health) {
  Health numbered = health;
  numbered.number = own_.health.number;
  if (numbered == own_.health && numbered.number > 0) return;
  if (settings_.planted == PlantedFault::hide_health && numbered.number > 0) return;
  ++numbered.number;
  own_.health = numbered;
  rumours_.add({RumourKind::member, own_.node});
}

void Membership::suspect_link(const NodeId& node, Instant at) {
  const Instant now = advance(at);
  const Member* const member = table_.find(node);
  if (standing_ == Standing::member && member != nullptr && is_living(member->row.state)) {
    probe(node, now, true);
    follow_probes(now);
  }
  plan();
}

void Membership::leave(Instant at) {
  advance(at);
  if (standing_ != Standing::member) return;
  standing_ = Standing::left;
  own_.state = MemberState::left;
  probes_.clear();
  suspicions_.clear();
  rumours_.add({RumourKind::member, own_.node});
  tell_news();
  plan();
}

void Membership::remove(const NodeId& node, Instant at) {
  if (node == own_.node) return leave(at);
  const Instant now = advance(at);
  take(table_.next_tombstone(node), now);
  plan();
}

// -- Time ----------------------------------------------------------------------------------------

// Time as this node has lived it. If it stood still, nobody else is to blame for the silence.
Instant Membership::advance(Instant now) {
  if (!began_) {
    began_ = now_ = now;
    const auto phase = static_cast<std::uint64_t>(settings_.probe_every.count());
    due_.probe = now + Duration{static_cast<Duration::rep>(rng_.below(phase))};
    due_.news = due_.table = now;
    due_.sync = now + settings_.sync_every;
    next_ = now;
  }
  now_ = std::max(now_, now);
  const Duration late = now_ - std::min(next_, now_);
  const bool stood_still = late > settings_.probe_wait / 2;
  if (stood_still && settings_.planted != PlantedFault::judge_after_stall) {
    probes_.clear();
    suspicions_.postpone(late);
    awareness_.on_doubt(1);
    due_.probe = due_.news = next_ = now_;
  }
  return now_;
}

void Membership::plan() {
  switch (standing_) {
    case Standing::member:
      next_ = std::min({due_.probe, due_.news, due_.sync, probes_.next(), suspicions_.next()});
      break;
    case Standing::left: next_ = rumours_.empty() ? Instant::never() : due_.news; break;
    case Standing::removed: next_ = Instant::never(); break;
  }
}

void Membership::on_time(Instant at) {
  const Instant now = advance(at);
  if (standing_ == Standing::member) {
    follow_probes(now);
    judge(now);
    if (now >= due_.probe) {
      due_.probe = now + awareness_.stretch(settings_.probe_every);
      const std::size_t most = std::min(settings_.probes_at_once, table_.living());
      for (std::size_t i = 0; i < most; ++i) {
        if (const auto node = round_.next(table_.members(), rng_)) probe(*node, now, false);
      }
    }
    if (now >= due_.sync) {
      due_.sync = now + settings_.sync_every;
      for (const MemberRow* member : choose_alive(1, {})) ask_sync(*member);
    }
  }
  if (now >= due_.news && standing_ != Standing::removed) {
    due_.news = now + settings_.news_every;
    tell_news();
    if (standing_ == Standing::member) dial(now);
    table_.forget_old(now);
    if (conflict_ && now - conflict_->heard > settings_.conflict_kept) conflict_.reset();
  }
  plan();
}

void Membership::probe(const NodeId& node, Instant now, bool link_reset) {
  if (!link_reset && probes_.is_waiting_for(node)) return;
  Probe probe;
  probe.target = node;
  probe.version = table_.find(node)->row.version;
  probe.ask_others = link_reset ? now : now + awareness_.stretch(settings_.probe_wait);
  probe.end = now + (link_reset ? settings_.probe_wait : awareness_.stretch(settings_.probe_every));
  probe.link_reset = link_reset;
  Gossip gossip = to(node, GossipKind::probe);
  gossip.number = probes_.add(probe);
  send(table_.find(node)->row.address, std::move(gossip));
}

void Membership::follow_probes(Instant now) {
  for (const auto& [number, probe] : probes_.silent(now)) {
    const Member* const target = table_.find(probe->target);
    if (target == nullptr) continue;
    const Members relays = choose_alive(settings_.relays, probe->target);
    probe->relays = relays.size();
    for (const MemberRow* relay : relays) {
      Gossip gossip = to(relay->node, GossipKind::probe_for);
      gossip.number = number;
      gossip.about = probe->target;
      gossip.about_address = target->row.address;
      if (is_accused(target->row.state)) gossip.rows.emplace_back(target->row);
      send(relay->address, std::move(gossip));
    }
  }
  for (const Relayed& relayed : probes_.take_unanswered(now)) {
    Gossip gossip = to(relayed.asker, GossipKind::cannot);
    gossip.number = relayed.number;
    gossip.about = relayed.target;
    send(relayed.to, std::move(gossip));
  }
  for (const Probe& probe : probes_.take_failed(now)) {
    awareness_.on_doubt(probe.relays == 0 ? 1
                                          : probe.relays - std::min(probe.cannot, probe.relays));
    const Member* const member = table_.find(probe.target);
    if (member == nullptr || !is_living(member->row.state)) continue;
    if (member->row.version != probe.version) continue;  // It has started or contradicted since.
    MemberRow row = member->row;
    row.state = MemberState::suspect;
    row.by = own_.node;
    take(row, now);
    round_.hurry(probe.target);  // To hear from it, should it live, before it is too late.
    if (probe.link_reset) {
      suspicions_.hasten(probe.target, settings_.suspicion_linkless);
      tell_news();
    }
  }
}

void Membership::judge(Instant now) {
  for (const NodeId& node : suspicions_.take_due(now)) {
    const Member* const member = table_.find(node);
    if (member == nullptr || member->row.state != MemberState::suspect) continue;
    MemberRow row = member->row;
    row.state = MemberState::dead;
    row.by = own_.node;
    take(row, now);
  }
}

void Membership::tell_news() {
  if (rumours_.empty()) return;
  for (const MemberRow* member : choose_alive(settings_.news_to, {})) {
    Gossip gossip = to(member->node, GossipKind::news);
    send(member->address, std::move(gossip));
  }
}

// Whoever answers is heard as any other; so nobody waits for the answer.
void Membership::dial(Instant now) {
  const auto call = [this](const Address& address, const NodeId& node) {
    Gossip gossip = to(node, GossipKind::probe);
    send(address, std::move(gossip));
  };
  const auto is_known = [this](const Address& address) {
    return std::ranges::any_of(table_.members(), [&](const auto& each) {
      return is_living(each.second.row.state) && each.second.row.address == address;
    });
  };
  dials_.begin_turn();
  for (const auto& [node, member] : table_.members()) {
    if (member.row.state != MemberState::dead) continue;
    if (dials_.is_due(member.row.address, settings_, now, rng_)) call(member.row.address, node);
  }
  for (const Address& seed : seeds_) {
    if (seed == own_.address || !dials_.is_due(seed, settings_, now, rng_)) continue;
    if (!is_known(seed)) call(seed, {});
  }
  dials_.end_turn();
}

}  // namespace naru::cluster
