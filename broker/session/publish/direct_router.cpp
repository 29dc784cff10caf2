// broker/session/publish/direct_router.cpp
#include "broker/session/publish/direct_router.hpp"

#include <algorithm>
#include <set>
#include <utility>
#include "broker/session/publish/publish_plan.hpp"
#include "broker/session/publish/publish_spool.hpp"

namespace naru::broker {

MemberNumber DirectRouter::spool_for(LaneId lane) const {
  const MemberNumber home = settings_.cluster.home_of(lane);
  const MemberNumber node = spool_->holds_up(lane, home);
  return node == 0 && settings_.leader_of(lane) == nowhere ? home : node;
}

// A session's lane may have moved here while hops for it were spooled. New ones must follow those.
bool DirectRouter::take_lanes(PublishPlan& plan) {
  const bool has_spooled = spool_ != nullptr && spool_->size() != 0;
  if (settings_.cluster.member == 0 && !has_spooled) return true;
  const bool may_spool =
      spool_ != nullptr && plan.attempt == SendAttempt::only && plan.view->qos != 0;
  std::erase_if(plan.matches.routes, [&](const Route& route) {
    const bool is_remote = route.kind == Route::Kind::lane;
    const bool is_stored_here = route.kind == Route::Kind::session && (route.options & 3) != 0;
    if (!is_remote && !(has_spooled && is_stored_here)) return false;
    if (const MemberNumber node = may_spool ? spool_for(route.place) : MemberNumber{0}) {
      plan.spooled[node].push_back(route.place);
      plan.has_queues = true;
      return true;
    }
    if (is_remote) add_remote_lane(plan, route.place);
    return is_remote;
  });
  return true;
}

void DirectRouter::add_remote_lane(PublishPlan& plan, LaneId lane) {
  const Place leader = settings_.leader_of(lane);
  if (leader == nowhere) {
    if (plan.view->qos != 0) plan.is_refused = true;
    if (plan.attempt != SendAttempt::only) owed_lanes_.put(plan.view->origin).insert(lane);
  } else if (member_of(leader) != settings_.cluster.member) {
    plan.forwards[member_of(leader)].push_back(lane);
  }
}

void DirectRouter::on_repeat(const storage::MessageView& view, const Matches& matches) {
  if (const auto* const lanes = owed_lanes_.find(view.origin)) {
    count_unwanted({lanes->begin(), lanes->end()}, matches);
    owed_lanes_.erase(view.origin);
  }
}

void DirectRouter::send_to_queues(PublishPlan& plan, const storage::MessageRef& kept,
                                  const ReplyTo& reply, OpenPublish& open) {
  for (auto& [node, lanes] : plan.spooled) {
    sort_unique(lanes);
    hop::Forward forward{Carried{kept}, reply.publisher,  plan.from->kind,
                         false,         std::move(lanes), Repeat::in_doubt,
                         reply};
    forward.reply.heard = open_.heard().tell(reply.publisher, settings_.place());
    ++open.parts;
    store(node, spool_->reserve(), std::move(forward));
  }
}

bool DirectRouter::send(LaneId lane, LaneHop&& hop, Repeat repeat, bool may_spool,
                        OpenPublish& open) {
  may_spool = may_spool && spool_ != nullptr && repeat == Repeat::none;
  const MemberNumber node = may_spool ? spool_for(lane) : MemberNumber{0};
  const Place place = node != 0 ? settings_.place() : settings_.leader_of(lane);
  if (place == nowhere) return false;
  open.wait_for(place, settings_.cluster.member);
  const auto pass_on = [&]<class Kind>(Kind& each) {
    each.reply.heard = open_.heard().tell(each.reply.publisher, place);
    if constexpr (std::is_constructible_v<SpooledHop, Kind>) {
      if (node != 0) return store(node, spool_->reserve(), std::move(each));
      if (may_spool && member_of(place) != settings_.cluster.member) keep(each, open);
    }
    output_.hops[place].emplace_back(std::move(each));
  };
  std::visit(pass_on, hop);
  return true;
}

// The spool may send a hop twice, so the lane must look for a repeat.
void DirectRouter::store(MemberNumber node, std::uint64_t position, SpooledHop hop) {
  const auto mark = [](auto& each) {
    if constexpr (requires { each.repeat; }) each.repeat = Repeat::in_doubt;
    if constexpr (requires { each.live; }) each.live = false;
  };
  std::visit(mark, hop);
  spool_->take(node, position, std::move(hop));
}

// The position is reserved now, so that the hop stays ahead of later ones if its node is lost.
void DirectRouter::keep(SpooledHop hop, OpenPublish& open) {
  open.far.back().hop = std::move(hop);
  open.far.back().number = spool_->reserve();
}

void DirectRouter::on_forwarded(const hop::Forward& forward, OpenPublish& open) {
  if (spool_ != nullptr && !forward.lanes.empty() && forward.repeat == Repeat::none)
    keep(forward, open);
}

// A lane's hops must stay in one queue, which is that of its earlier leader while any is left
// there.
bool DirectRouter::resend(OpenPublish::FarPart& part, OpenPublish& open) {
  if (!part.hop) return false;
  SpooledHop& hop = *part.hop;
  const std::uint64_t heard = open_.heard().tell(open.publisher, settings_.place());
  std::visit([&](auto& each) { each.reply.heard = heard; }, hop);
  std::map<MemberNumber, std::vector<LaneId>> queues;
  for (const LaneId lane : lanes_of(hop)) queues[spool_->queue_of(lane, part.node)].push_back(lane);
  open.parts += static_cast<std::uint32_t>(queues.size() - (part.answered ? 0 : 1));
  for (auto& [queue, lanes] : queues) {
    SpooledHop copy = hop;
    if (auto* const forward = std::get_if<hop::Forward>(&copy)) forward->lanes = std::move(lanes);
    store(queue, part.number, std::move(copy));
  }
  return true;
}

// A lane's former node rejects what reaches it after the move, and the outbox then repeats that.
// Meanwhile the client's later messages must not reach the lane's new node.
void DirectRouter::follow_leaders(const ClusterView& before, LiveSink& /*live*/) {
  if (open_.size() == 0) return;
  std::set<MemberNumber> former;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (before.home_of(lane) != settings_.cluster.home_of(lane))
      former.insert(before.home_of(lane));
  }
  const auto can_be_late = [&](const OpenPublish::FarPart& part) {
    return !part.is_live && former.contains(part.node);
  };
  for (OpenPublish& open : open_.all()) {
    if (open.parts != 0 && open.waiter.kind == Waiter::Kind::outbox &&
        std::ranges::any_of(open.far, can_be_late))
      open_.miss(open);
  }
}

// The heir of a lost lane is unknown until the lane's groups exist again.
bool DirectRouter::can_send(const SpooledHop& hop) const {
  const ClusterView& cluster = settings_.cluster;
  return std::ranges::none_of(lanes_of(hop), [&](LaneId lane) {
    return settings_.leader_of(lane) == nowhere || cluster.is_unknown(cluster.home_of(lane));
  });
}

// Lanes may have moved since the hop was spooled. Each part goes to the shard that a new hop would
// go to, because a publisher's order depends on that.
std::map<Place, SpooledHop> DirectRouter::split_by_leader(const SpooledHop& hop) const {
  const auto* const forward = std::get_if<hop::Forward>(&hop);
  if (forward == nullptr) return {{settings_.leader_of(lanes_of(hop).front()), hop}};
  std::map<Place, SpooledHop> parts;
  for (const LaneId lane : forward->lanes) {
    const MemberNumber node = member_of(settings_.leader_of(lane));
    const Place place = node == settings_.cluster.member
                            ? settings_.place()
                            : settings_.cluster.counterpart(node, settings_.shard);
    const auto [part, is_new] = parts.try_emplace(place, hop);
    std::vector<LaneId>& lanes = std::get<hop::Forward>(part->second).lanes;
    if (is_new) lanes.clear();
    lanes.push_back(lane);
  }
  return parts;
}

void DirectRouter::send_spooled(const SpooledHop& hop, std::uint64_t number, OpenPublish& open) {
  for (auto& [place, part] : split_by_leader(hop)) {
    const auto pass_on = [&, to = place](auto& each) {
      open.publisher = each.reply.publisher;
      each.reply = {settings_.place(), number, open.publisher,
                    open_.heard().tell(open.publisher, to)};
      open.wait_for(to, settings_.cluster.member);
      output_.hops[to].emplace_back(std::move(each));
    };
    std::visit(pass_on, part);
  }
}

}  // namespace naru::broker
