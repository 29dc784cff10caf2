// broker/session/peer/peer_liveness.cpp
#include "broker/session/peer/peer_liveness.hpp"

#include <algorithm>

#include "storage/base/limits.hpp"

namespace naru::broker {

using cluster::DirectoryMember, cluster::NodeId;

namespace {

constexpr Seconds greeting_lease{1};  // Until the first heartbeats are answered.
constexpr Millis doubt_max{1'500};    // From the end of a lease until the link is given up.
constexpr Seconds unlinked_max{10};   // For a member that others may still reach.

}  // namespace

void PeerLiveness::start(MemberNumber self, std::uint16_t shards) {
  self_ = self;
  states_.emplace(self, shards);
}

// ---- the data link -----------------------------------------------------------------------------

// A greeted peer that hangs is accepted until tick() ends its link. If it recovered before that,
// nothing would resend the dropped messages.
const DirectoryMember* PeerLiveness::accepted(const NodeId& node) const {
  return states_ && (is_greeted(node) || !host_.hangs(node)) ? host_.member(node) : nullptr;
}

void PeerLiveness::on_link_opened(const NodeId& node) {
  linked_.insert(node);
  greet(node);
}

void PeerLiveness::greet(const NodeId& node) {
  const DirectoryMember* const peer = accepted(node);
  if (peer == nullptr) return;
  const auto [trusted, is_new] = trusted_until_.try_emplace(node, host_.now() + greeting_lease);
  if (is_new) {
    good_until_ = std::min(good_until_, trusted->second);
    host_.set_good_until(good_until_);
    host_.send_greeting(node);
  }
  if (const auto early = early_greetings_.extract(node)) {
    accept_greeting(peer->number, early.mapped());
  }
}

// A peer that greets no longer relies on an earlier link, so it may have a lease.
void PeerLiveness::on_greeting(const NodeId& node, std::uint16_t shards) {
  host_.lend(node, true);
  early_greetings_[node] = shards;
  greet(node);  // This node's greeting goes first, since it resets what the peer knows.
}

void PeerLiveness::accept_greeting(MemberNumber peer, std::uint16_t shards) {
  if (shards == 0 || shards > limits::shards) return;
  states().greeted(peer, shards);
  host_.on_greeted(peer);
}

void PeerLiveness::on_link_lost(const NodeId& node) {
  if (linked_.erase(node) == 0) return;
  host_.lend(node, false);
  lease_expired_.erase(node);
  trusted_until_.erase(node);
  early_greetings_.erase(node);
  const DirectoryMember* const peer = host_.member(node);
  if (!states_ || peer == nullptr) return;
  states_->lost(peer->number);
  host_.on_lost(*peer);
}

void PeerLiveness::forget_links() {
  linked_.clear();
  trusted_until_.clear();
  early_greetings_.clear();
}

// ---- membership --------------------------------------------------------------------------------

// A node that membership calls dead may only be stalled, and go on with what it knows.
bool PeerLiveness::keeps_links(const NodeId& node, bool is_dead, bool has_left) {
  dying_.erase(node);
  const Instant relies_until = host_.peer_leased_until(node);
  const bool is_dying = is_dead && !has_left && host_.now() < relies_until &&
                        planted_ != PlantedFault::ignore_peer_lease;
  if (is_dying) dying_[node] = relies_until;
  if (!is_dead || is_dying) {
    dead_.erase(node);
    return true;
  }
  const DirectoryMember* const peer = host_.member(node);
  if (dead_.insert(node).second && states_ && peer != nullptr) declare_dead(peer->number);
  return false;
}

Instant PeerLiveness::recheck_at() const {
  Instant earliest = Instant::never();
  for (const auto& [node, until] : dying_) earliest = std::min(earliest, until);
  return earliest;
}

void PeerLiveness::on_members_changed() {
  for (const NodeId& node : dead_) {
    if (const DirectoryMember* const peer = host_.member(node)) states().died(peer->number);
  }
  for (const NodeId& node : std::set{linked_}) greet(node);
}

void PeerLiveness::declare_dead(MemberNumber peer) {
  states().died(peer);
  host_.update_view();
}

// ---- time --------------------------------------------------------------------------------------

void PeerLiveness::tick(const cluster::Directory& directory) {
  if (!states_) return;
  for (const NodeId& node : std::set{linked_}) check_service(node);
  check_leases();
  check_unlinked(directory);
}

// A peer that hangs counts as dead until its shards respond again.
void PeerLiveness::check_service(const NodeId& node) {
  const DirectoryMember* const peer = host_.member(node);
  const bool hangs = host_.hangs(node);
  if (peer == nullptr || hangs != is_greeted(node)) return;
  if (!hangs) return greet(node);
  host_.on_absent(*peer, LivenessHost::Absence::hangs);
  host_.give_up_links(node);
  declare_dead(peer->number);
}

void PeerLiveness::check_leases() {
  const Instant now = host_.now();
  Instant good_until = Instant::never();  // Expired leases are in the view instead.
  for (const auto& [node, trusted_until] : std::map{trusted_until_}) {
    const Instant leased = std::max(host_.leased_until(node), trusted_until);
    const bool has_expired = now > leased;
    if (!has_expired) good_until = std::min(good_until, leased);
    const DirectoryMember* const peer = host_.member(node);
    if (has_expired && now > std::max(leased + doubt_max, host_.peer_leased_until(node))) {
      host_.give_up_links(node);
    } else if (peer != nullptr && has_expired != lease_expired_.contains(node)) {
      has_expired ? void(lease_expired_.insert(node)) : void(lease_expired_.erase(node));
      states().quiet(peer->number, has_expired);
      host_.update_view();
    }
  }
  // The moment moves forward only when every shard knows which peers are lost or doubted.
  if (host_.has_pending_view() && good_until >= good_until_) return;
  good_until_ = good_until;
  host_.set_good_until(good_until);
}

// A member that was not linked since this node's start, is behind one broken link, or is still
// reading its store, is not dead for membership. It would block QoS 1 publishes here for ever.
void PeerLiveness::check_unlinked(const cluster::Directory& directory) {
  const Instant now = host_.now();
  for (const DirectoryMember& each : directory.members) {
    if (each.removed || each.number == self_ || states().has_greeted(each.number)) {
      unlinked_since_.erase(each.number);
      continue;
    }
    const Instant since = unlinked_since_.try_emplace(each.number, now).first->second;
    if (now - since < unlinked_max || states().is_dead(each.number)) continue;
    host_.on_absent(each, LivenessHost::Absence::out_of_reach);
    declare_dead(each.number);
  }
}

}  // namespace naru::broker
