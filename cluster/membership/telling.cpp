// cluster/membership/telling.cpp: what a Membership says to others.

#include <cmath>

#include "cluster/membership/membership.hpp"

namespace naru::cluster {

Gossip Membership::to(const NodeId& node, GossipKind kind) const {
  Gossip gossip;
  gossip.kind = kind;
  gossip.cluster = cluster_;
  gossip.sender = own_.node;
  gossip.version = own_.version;
  gossip.address = own_.address;
  gossip.target = node;
  return gossip;
}

void Membership::send(const Address& to, Gossip gossip) {
  if (gossip.kind != GossipKind::sync_page) {
    // Who is accused learns it from everybody who speaks to it, and can contradict at once.
    const Member* const target = table_.find(gossip.target);
    if (target != nullptr && is_accused(target->row.state)) gossip.rows.emplace_back(target->row);
    if (standing_ == Standing::left) gossip.rows.emplace_back(own_);
    const auto members = static_cast<double>(table_.living() + 1);
    const double times = settings_.news_repeats * std::ceil(std::log10(members + 1.0));
    const bool endless = settings_.planted == PlantedFault::endless_rumours;
    rumours_.tell(gossip.rows, datagram_bytes - gossip_size(gossip),
                  endless ? ~0U : static_cast<unsigned>(times),
                  [this](const Rumour& rumour) { return row_of(rumour); });
  }
  output_.push_back({to, std::move(gossip)});
}

std::optional<Row> Membership::row_of(const Rumour& rumour) {
  if (rumour.kind == RumourKind::tombstone) {
    const auto tombstone = table_.find_tombstone(rumour.node, now_);
    return tombstone ? std::optional<Row>{*tombstone} : std::nullopt;
  }
  const bool is_member = rumour.kind == RumourKind::member;
  if (rumour.node == own_.node) return is_member ? Row{own_} : Row{own_links_};
  const Member* const member = table_.find(rumour.node);
  if (member == nullptr) return std::nullopt;
  if (!is_member) {
    return LinksRow{rumour.node, member->row.version.incarnation, member->links_number,
                    member->links_down};
  }
  MemberRow row = member->row;
  if (row.state == MemberState::suspect) {
    const NodeId accuser = suspicions_.next_accuser(row.node);
    if (!accuser.is_nobody()) row.by = accuser;
  }
  return row;
}

void Membership::ask_sync(const MemberRow& member) {
  Gossip gossip = to(member.node, GossipKind::sync_ask);
  gossip.digest = table_.digest(own_, own_links_);
  send(member.address, std::move(gossip));
}

// In as many pages as it takes; what gets lost is noticed by the next digest.
void Membership::send_table(const Gossip& heard, const Address& address) {
  if (now_ < due_.table) return;
  due_.table = now_ + settings_.sync_apart;
  std::vector<Row> rows = table_.rows(now_);
  rows.emplace_back(own_);
  if (own_links_.number > 0) rows.emplace_back(own_links_);
  Gossip page = to(heard.sender, GossipKind::sync_page);
  page.wants_back = heard.kind == GossipKind::sync_ask;
  std::size_t room = datagram_bytes - gossip_size(page);
  for (Row& row : rows) {
    const std::size_t size = row_size(row);
    if (size > room) {
      send(address, page);
      room = datagram_bytes - gossip_size(to(heard.sender, GossipKind::sync_page));
      page.rows.clear();
      page.wants_back = false;
    }
    room -= size;
    page.rows.push_back(std::move(row));
  }
  send(address, std::move(page));
}

// Any of them; but the first is whom this node heard last. A node that is half cut off so speaks
// through one that it can reach.
Membership::Members Membership::choose_alive(std::size_t count, const NodeId& except) {
  Members alive;
  Instant heard{Duration::min()};
  for (const auto& [node, member] : table_.members()) {
    if (member.row.state != MemberState::alive || node == except) continue;
    alive.push_back(&member.row);
    if (member.heard > heard) std::swap(alive.front(), alive.back());
    heard = std::max(heard, member.heard);
  }
  const std::size_t chosen = std::min(count, alive.size());
  for (std::size_t i = 1; i < chosen; ++i) {
    std::swap(alive[i], alive[i + static_cast<std::size_t>(rng_.below(alive.size() - i))]);
  }
  alive.resize(chosen);
  return alive;
}

}  // namespace naru::cluster
