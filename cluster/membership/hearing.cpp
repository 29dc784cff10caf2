// cluster/membership/hearing.cpp: what a Membership makes of what others say.

#include <algorithm>
#include <cmath>

#include "cluster/membership/membership.hpp"

namespace naru::cluster {
namespace {

// No verdict from nobody, none by the accused, and none about who tells it.
bool is_sound(const MemberRow& row, const NodeId& teller) {
  if (row.node.is_nobody() || row.by == row.node) return false;
  const bool accused = is_accused(row.state);
  return accused != row.by.is_nobody() && !(accused && row.node == teller);
}

// Who has left says so in each datagram; it is not to be met again by that.
bool says_goodbye(const Gossip& gossip) {
  return std::ranges::any_of(gossip.rows, [&](const Row& row) {
    const auto* const member = std::get_if<MemberRow>(&row);
    return member != nullptr && member->node == gossip.sender && member->state == MemberState::left;
  });
}

}  // namespace

void Membership::receive(const Gossip& gossip, const Address& from, Instant at) {
  const Instant now = advance(at);
  if (standing_ != Standing::removed) hear(gossip, from, now);
  plan();
}

void Membership::hear(const Gossip& gossip, const Address& from, Instant now) {
  if (gossip.cluster != cluster_ && settings_.planted != PlantedFault::speak_to_all) {
    return hear_stranger(gossip, from);
  }
  if (gossip.sender == own_.node) {
    return hear_conflict(gossip.address, gossip.version.incarnation, now);
  }
  if (standing_ == Standing::left) {
    if (gossip.kind != GossipKind::news) send(from, to(gossip.sender, GossipKind::news));
    return;
  }
  const auto tombstone = table_.find_tombstone(gossip.sender, now);
  if (tombstone && settings_.planted != PlantedFault::take_back_removed) {
    Gossip news = to(gossip.sender, GossipKind::news);
    news.rows.emplace_back(*tombstone);
    return send(from, std::move(news));
  }
  const Member* const before = table_.find(gossip.sender);
  const bool was_living = before != nullptr && is_living(before->row.state);
  if (!hear_sender(gossip, now)) return;
  const std::size_t changes = changes_.size();
  for (const Row& row : gossip.rows) {
    if (const auto* const member = std::get_if<MemberRow>(&row)) hear_row(gossip, *member, now);
    if (const auto* const links = std::get_if<LinksRow>(&row)) take(*links);
    if (const auto* const removed = std::get_if<TombstoneRow>(&row)) take(*removed, now);
  }
  if (standing_ == Standing::removed) return;
  respond(gossip, from, now);
  const Member* const sender = table_.find(gossip.sender);
  const bool met = !was_living && sender != nullptr && is_living(sender->row.state);
  if (met) ask_sync(sender->row);
  if (met || (gossip.kind == GossipKind::sync_page && changes_.size() > changes)) {
    due_.sync = std::min(due_.sync, now + settings_.sync_again);
  }
}

// Of another cluster, or one of the two belongs to none yet. Who looks for a cluster is told which
// one this is, and nothing more.
void Membership::hear_stranger(const Gossip& gossip, const Address& from) {
  if (cluster_.is_nobody()) {
    cluster_heard_ = gossip.cluster;
  } else if (!gossip.cluster.is_nobody()) {
    if (!stranger_) stranger_ = from;
  } else if (gossip.kind == GossipKind::probe) {
    output_.push_back({from, to(gossip.sender, GossipKind::news)});
  }
}

std::optional<Address> Membership::take_stranger() {
  return std::exchange(stranger_, std::nullopt);
}

// False: another process is known to be this node, so both are told.
bool Membership::hear_sender(const Gossip& gossip, Instant now) {
  if (const Member* const known = table_.find(gossip.sender)) {
    const MemberRow& row = known->row;
    const std::uint32_t incarnation = gossip.version.incarnation;
    const bool elsewhere = incarnation == row.version.incarnation && gossip.address != row.address;
    if (incarnation < row.version.incarnation || elsewhere) {
      Gossip conflict = to(row.node, GossipKind::conflict);
      conflict.number = row.version.incarnation;
      conflict.about_address = row.address;
      send(gossip.address, conflict);
      conflict.number = incarnation;
      conflict.about_address = gossip.address;
      send(row.address, std::move(conflict));
      return false;
    }
  }
  MemberRow row{gossip.sender, gossip.version, MemberState::alive, gossip.address, {}, {}};
  if (says_goodbye(gossip)) row.state = MemberState::left;
  const bool tells_health = gossip.kind == GossipKind::answer && gossip.about == gossip.sender;
  if (tells_health) row.health = gossip.health;
  take(row, now);
  table_.on_heard(row.node, now);
  return true;
}

void Membership::hear_conflict(const Address& other, std::uint32_t incarnation, Instant now) {
  const std::uint32_t own = own_.version.incarnation;
  if (incarnation == own && other == own_.address) return;  // This process, heard by itself.
  // Datagrams from before this start may still be under way.
  if (incarnation < own && now - *began_ < settings_.conflict_after) return;
  conflict_ = Conflict{other, incarnation, now};
}

void Membership::hear_row(const Gossip& gossip, const MemberRow& row, Instant now) {
  if (!is_sound(row, gossip.sender)) return;
  // A table may be old, or from the other side of a split; and who spoke to this node a moment ago
  // is not dead because somebody cannot reach it. Both may contradict first.
  const Member* const known = table_.find(row.node);
  const bool lives = known != nullptr && is_living(known->row.state);
  const bool doubtful = gossip.kind == GossipKind::sync_page || (lives && heard_lately(*known));
  MemberRow heard = row;
  if (lives && doubtful && row.state == MemberState::dead) heard.state = MemberState::suspect;
  take(heard, now);
}

void Membership::respond(const Gossip& gossip, const Address& from, Instant now) {
  const bool for_others = settings_.planted == PlantedFault::answer_for_others;
  const bool for_me = gossip.target == own_.node || gossip.target.is_nobody();
  if (!for_me && !(for_others && gossip.kind == GossipKind::probe)) return;
  switch (gossip.kind) {
    case GossipKind::probe: {
      Gossip answer = to(gossip.sender, GossipKind::answer);
      answer.number = gossip.number;
      answer.about = for_me ? own_.node : gossip.target;
      answer.health = own_.health;
      return send(from, std::move(answer));
    }
    case GossipKind::answer: {
      if (probes_.take_answer(gossip.number, gossip.about)) awareness_.on_answer();
      const auto relayed = probes_.take_relayed(gossip.number, gossip.about);
      if (!relayed) return;
      Gossip answer = to(relayed->asker, GossipKind::answer);
      answer.number = relayed->number;
      answer.about = gossip.about;
      answer.health = gossip.health;
      if (const Member* const about = table_.find(gossip.about)) {
        answer.rows.emplace_back(about->row);  // It may have contradicted.
      }
      return send(relayed->to, std::move(answer));
    }
    case GossipKind::probe_for: return pass_on(gossip, from, now);
    case GossipKind::cannot: return probes_.on_cannot(gossip.number, gossip.about);
    case GossipKind::sync_ask:
      if (gossip.digest != table_.digest(own_, own_links_)) send_table(gossip, from);
      return;
    case GossipKind::sync_page:
      if (gossip.wants_back) send_table(gossip, from);
      return;
    case GossipKind::conflict: return hear_conflict(gossip.about_address, gossip.number, now);
    case GossipKind::news: return;
  }
}

void Membership::pass_on(const Gossip& gossip, const Address& from, Instant now) {
  if (probes_.relayed() >= settings_.relayed_most) return;
  // Soon enough that "it does not answer me either" still counts.
  const Duration wait = settings_.probe_wait * 4 / 5;
  Gossip probe = to(gossip.about, GossipKind::probe);
  probe.number = probes_.add(Relayed{from, gossip.sender, gossip.number, gossip.about, now + wait});
  send(gossip.about_address, std::move(probe));
}

// -- Rows ----------------------------------------------------------------------------------------

void Membership::take(const MemberRow& row, Instant now) {
  if (row.node == own_.node) return contradict(row, now);
  const Member* const known = table_.find(row.node);
  MemberRow before;
  before.state = MemberState::left;
  if (known != nullptr) before = known->row;
  const Merged merged = table_.take(row, now);
  if (merged == Merged::nothing) {
    const bool accuses = row.state == MemberState::suspect && row.version == before.version;
    if (accuses && suspicions_.accuse(row.node, row.by)) {
      rumours_.add({RumourKind::member, row.node});
    }
    return;
  }
  const MemberRow& after = table_.find(row.node)->row;
  rumours_.add({RumourKind::member, row.node});
  const bool restarted = before.version.incarnation != after.version.incarnation;
  if (restarted || before.state != after.state || before.health != after.health) {
    changes_.push_back({row.node, before.state, after.state, restarted});
  }
  if (merged == Merged::health) return;
  if (is_living(after.state) && !is_living(before.state)) round_.add(row.node, rng_);
  suspicions_.end(row.node);
  if (after.state == MemberState::suspect) suspect(after, now);
}

bool Membership::heard_lately(const Member& member) const {
  return now_ - member.heard < settings_.probe_every;
}

void Membership::suspect(const MemberRow& row, Instant now) {
  const std::size_t members = table_.living() + 1;
  const Member& member = *table_.find(row.node);
  const bool slow = member.contradicted && now - *member.contradicted < settings_.suspicion_slow;
  const double rounds = settings_.suspicion_rounds * (slow ? 2.0 : 1.0) *
                        std::max(1.0, std::log10(static_cast<double>(members)));
  const auto times = [this](double count) {
    return Duration{
        static_cast<Duration::rep>(count * static_cast<double>(settings_.probe_every.count()))};
  };
  // Who doubts itself waits twice as long for others to agree.
  const double alone = settings_.suspicion_alone * (awareness_.score() > 0 ? 2.0 : 1.0);
  const std::size_t others = std::min(settings_.suspicion_others, members - 2);
  suspicions_.begin(row.node, row.by, {times(rounds), times(rounds * alone), others}, now);
  // Who has just heard it, and a few more, ask it next: to let it contradict, or to agree.
  constexpr double witnesses = 8.0;
  const bool witness = rng_.chance(witnesses / static_cast<double>(members));
  if (witness || heard_lately(member)) round_.hurry(row.node);
}

// A word about this node itself.
void Membership::contradict(const MemberRow& row, Instant now) {
  const Version& own = own_.version;
  const bool is_other = row.version.incarnation == own.incarnation && row.address != own_.address;
  if (row.version.incarnation > own.incarnation || is_other) {
    return hear_conflict(row.address, row.version.incarnation, now);
  }
  if (row.version < own || (row.version == own && row.state == MemberState::alive)) return;
  if (row.version.refutation == ~decltype(row.version.refutation){0}) return;  // It is made up.
  if (settings_.planted == PlantedFault::bear_accusations) return;
  own_.version.refutation = row.version.refutation + 1;
  if (is_accused(row.state)) awareness_.on_doubt(1);
  rumours_.add({RumourKind::member, own_.node});
}

void Membership::take(const LinksRow& row) {
  if (!table_.take(row)) return;
  const MemberState state = table_.find(row.node)->row.state;
  changes_.push_back({row.node, state, state, false});
  rumours_.add({RumourKind::links, row.node});
}

void Membership::take(const TombstoneRow& row, Instant now) {
  if (row.node == own_.node) {
    if (row.seconds_left > 0) standing_ = Standing::removed;
    return;
  }
  const Member* const known = table_.find(row.node);
  const MemberState before = known != nullptr ? known->row.state : MemberState::left;
  if (!table_.take(row, now)) return;
  suspicions_.end(row.node);
  rumours_.add({RumourKind::tombstone, row.node});
  if (known != nullptr) changes_.push_back({row.node, before, MemberState::left, false});
}

}  // namespace naru::cluster
