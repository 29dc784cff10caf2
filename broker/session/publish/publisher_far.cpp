// Publisher's part that reaches other nodes, and takes over what they forward.

#include <algorithm>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/publish/publish_spool.hpp"
#include "broker/session/publish/publisher.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

using storage::MessageRef;
using storage::MessageView;

void Publisher::add_far(const MessageView& view, const Route& route, Attempt attempt) {
  if (route.kind == Route::Kind::node) {
    const bool live = goes_live(attempt) && settings_.cluster.reaches(route.place);
    if (live) remote_.direct.try_emplace(route.place);
    return;
  }
  const Place leader = settings_.leader_of(route.place);
  if (const MemberNumber node = waits_for(view, repeat_of(attempt), route.place)) {
    remote_.spooled[node].push_back(route.place);
  } else if (leader == nowhere) {
    remote_.away = remote_.away || view.qos != 0;
    if (attempt != Attempt::only) undelivered_.owed_lanes.put(view.origin).insert(route.place);
  } else if (member_of(leader) != settings_.cluster.member) {
    remote_.direct[member_of(leader)].push_back(route.place);
  }
}

// Sessions whose lanes have come here while something of an earlier home waited for them: what is
// new goes the same way, behind it.
void Publisher::join_what_waits(const MessageView& view, Attempt attempt) {
  if (spool_ == nullptr || spool_->size() == 0) return;
  std::erase_if(matches_.routes, [&](const Route& route) {
    const bool is_stored = route.kind == Route::Kind::session && (route.options & 3) != 0;
    const MemberNumber node = is_stored ? waits_for(view, repeat_of(attempt), route.place) : 0;
    if (node != 0) remote_.spooled[node].push_back(route.place);
    return node != 0;
  });
}

// One hop to each node, whoever wants it there.
void Publisher::send_far(const MessageView& view, const MessageRef& kept, const Route& from,
                         Attempt attempt, const ReplyTo& reply, Open& open) {
  for (auto& [node, lanes] : std::exchange(remote_.direct, {})) {
    const Place place = settings_.cluster.counterpart(node, settings_.shard);
    hop::Forward forward{Carried{kept},    reply.publisher,    from.kind, goes_live(attempt),
                         std::move(lanes), repeat_of(attempt), {}};
    std::ranges::sort(forward.lanes);
    if (view.qos == 0 && settings_.cluster.is_slow(node)) {
      ++counters_.dropped_node_slow;
      continue;
    }
    const bool is_live = forward.lanes.empty();
    const bool waits = settings_.planted != PlantedFault::ignore_other_nodes;
    // Also for clean sessions alone: an acknowledged message must not vanish with the link.
    if (view.qos != 0 && waits) {
      forward.reply = reply;
      forward.reply.heard = heard_.tell(reply.publisher, place);
      open.wait_for(place, settings_.cluster.member);
      open.far.back().is_live = is_live;
      if (forward.live) open.far.back().live = kept;
      if (!is_live && keeps(place, forward.repeat)) keep(forward, open);
    }
    output_.hops[place].emplace_back(std::move(forward));
  }
}

// The node that is away, or has not got yet what was for it then; 0: it can go. What may come again
// by itself does.
MemberNumber Publisher::waits_for(const MessageView& view, Repeat repeat, LaneId lane) const {
  const MemberNumber home = settings_.cluster.home_of(lane);
  if (spool_ == nullptr || repeat != Repeat::none || view.qos == 0) return 0;
  const MemberNumber node = spool_->holds_up(lane, home);
  return node == 0 && settings_.leader_of(lane) == nowhere ? home : node;
}

void Publisher::spool(const MessageRef& kept, const Route& from, const ReplyTo& reply, Open& open) {
  for (auto& [node, lanes] : std::exchange(remote_.spooled, {})) {
    std::ranges::sort(lanes);
    hop::Forward forward{Carried{kept},    reply.publisher,  from.kind, false,
                         std::move(lanes), Repeat::in_doubt, reply};
    forward.reply.heard = heard_.tell(reply.publisher, settings_.place());
    ++open.parts;
    spool(node, spool_->reserve(), std::move(forward));
  }
}

// What it does there it does once, however often it comes.
void Publisher::spool(MemberNumber node, std::uint64_t number, SpooledHop hop) {
  std::visit(
      [&](auto& each) {
        if constexpr (requires { each.repeat; }) each.repeat = Repeat::in_doubt;
        if constexpr (requires { each.live; }) each.live = false;
      },
      hop);
  spool_->take(node, number, std::move(hop));
}

bool Publisher::keeps(Place place, Repeat repeat) const {
  return spool_ != nullptr && repeat == Repeat::none &&
         member_of(place) != settings_.cluster.member;
}

// Where the node is lost, it comes before what was published behind it and waits already.
void Publisher::keep(const SpooledHop& hop, Open& open) {
  open.far.back().hop = hop;
  open.far.back().number = spool_->reserve();
}

// By place, what its leaders are to get now: lanes may have changed their home since it was kept.
// Each goes where it would have gone at once: the order of one publisher rests on it.
std::map<Place, SpooledHop> Publisher::ways_of(const SpooledHop& hop) const {
  std::map<Place, SpooledHop> ways;
  if (!std::holds_alternative<hop::Forward>(hop)) {
    ways.emplace(settings_.leader_of(lanes_of(hop).front()), hop);
  } else {
    for (const LaneId lane : lanes_of(hop)) {
      const Place leader = settings_.leader_of(lane);
      const bool is_far = leader != nowhere && member_of(leader) != settings_.cluster.member;
      const Place place = leader == nowhere ? nowhere
                          : is_far
                              ? settings_.cluster.counterpart(member_of(leader), settings_.shard)
                              : settings_.place();
      const auto [way, is_new] = ways.try_emplace(place, hop);
      auto& part = std::get<hop::Forward>(way->second);
      if (is_new) part.lanes.clear();
      part.lanes.push_back(lane);
    }
  }
  return ways;
}

bool Publisher::can_send(const SpooledHop& hop) const {
  if (settings_.cluster.is_replicated) return true;  // The relay waits for leaders.
  // The heir of a lost lane is unknown until the lane's groups exist again.
  const ClusterView& cluster = settings_.cluster;
  return std::ranges::none_of(lanes_of(hop), [&](LaneId lane) {
    return settings_.leader_of(lane) == nowhere || cluster.is_unknown(cluster.home_of(lane));
  });
}

// REQUIRES: can_send().
void Publisher::send_spooled(const SpooledHop& hop, const Waiter& waiter) {
  const std::uint64_t number = base_ + open_.size();
  Open& open = open_.emplace_back();
  open.waiter = waiter;
  if (settings_.cluster.is_replicated) return relay_spooled(hop, number, open);
  for (auto& [place, part] : ways_of(hop)) {
    std::visit(
        [&, to = place](auto& each) {
          open.publisher = each.reply.publisher;
          each.reply = {settings_.place(), number, open.publisher, heard_.tell(open.publisher, to)};
          open.wait_for(to, settings_.cluster.member);
          output_.hops[to].emplace_back(std::move(each));
        },
        part);
  }
}

void Publisher::miss(Open& open) {
  if (open.publisher.owner != 0 && !std::exchange(open.away, true)) ++missed_[open.publisher];
}

// A lane's hops must stay in one queue, which is that of its earlier leader while any is left
// there.
void Publisher::spool_unanswered(MemberNumber node, std::uint64_t number, const SpooledHop& hop,
                                 Open& open) {
  std::map<MemberNumber, std::vector<LaneId>> queues;
  for (const LaneId lane : lanes_of(hop)) queues[spool_->queue_of(lane, node)].push_back(lane);
  for (std::size_t further = 1; further < queues.size(); ++further) ++open.parts;
  for (auto& [queue, lanes] : queues) {
    SpooledHop part = hop;
    if (auto* const forward = std::get_if<hop::Forward>(&part)) forward->lanes = std::move(lanes);
    spool(queue, number, std::move(part));
  }
}

// An answer does not say which of several parts it is about: where one is missing, that node gets
// all of them again, and knows those that it has.
void Publisher::lose(MemberNumber node, LiveSink& live) {
  const std::uint64_t end = base_ + open_.size();
  for (std::uint64_t number = base_; number < end; ++number) {
    Open* const open = find_open(number);
    if (open == nullptr) continue;
    for (Open::FarPart& part : open->take_parts_of(node)) {
      if (part.live) note_missed(node, part.live->view());
      if (settings_.planted == PlantedFault::forget_under_way) {
        if (!part.answered) settle(*open, live);
      } else if (part.hop) {
        if (part.answered) ++open->parts;
        const std::uint64_t heard = heard_.tell(open->publisher, settings_.place());
        std::visit([&](auto& each) { each.reply.heard = heard; }, *part.hop);
        spool_unanswered(node, part.number, *part.hop, *open);
      } else if (!part.answered) {
        if (!part.is_live) {
          open->refused = true;
          miss(*open);
        }
        settle(*open, live);
      }
    }
  }
}

void Publisher::note_missed(MemberNumber node, const MessageView& view) {
  if (view.qos != 0) return undelivered_.live.note(node, view.topic);
  if (const auto report = read_missed_report(view.payload)) undelivered_.live.note(node, *report);
}

// Each shard of the node checks its own connections.
void Publisher::report_missed() {
  if (settings_.planted == PlantedFault::hide_missed) return;
  for (const auto& [node, report] : undelivered_.live.take_reports(settings_.cluster)) {
    Bytes payload;
    encode_fields(report, payload);
    MessageView view;
    view.origin = next_origin();
    view.topic = "$missed";
    view.payload = payload;
    hop::Forward forward;
    forward.message = storage::Message::make(view);
    forward.reply = {settings_.place(), base_ + open_.size(), {}, 0};
    Open& open = open_.emplace_back();
    for (std::uint16_t shard = 0; shard < settings_.cluster.shards[node]; ++shard) {
      const Place place = place_of(node, shard);
      open.wait_for(place, settings_.cluster.member);
      open.far.back().is_live = true;
      forward.reply.heard = heard_.tell(forward.reply.publisher, place);
      output_.hops[place].emplace_back(forward);
    }
    open.far.front().live = forward.message.message;
  }
}

void Publisher::count_unwanted(const std::vector<LaneId>& lanes) {
  for (const LaneId lane : lanes) {
    const auto is_in_lane = [lane](const Route& route) {
      const bool is_stored = route.kind == Route::Kind::session || route.kind == Route::Kind::lane;
      return is_stored && route.place == lane;
    };
    if (settings_.cluster.inherited.test(lane) &&
        std::ranges::none_of(matches_.routes, is_in_lane)) {
      ++counters_.dropped_node_removed;
    }
  }
}

void Publisher::answer(const ReplyTo& forwarded, bool failed) {
  if (forwarded.number == 0) return;
  const std::uint64_t failure = failed ? failed_->note(forwarded.publisher, forwarded.place) : 0;
  output_.hops[forwarded.place].emplace_back(
      hop::Committed{forwarded.number, failure, forwarded.publisher, settings_.place()});
}

void Publisher::note_stored(const Open& done) {
  if (done.failed_by.empty() && !done.refused) return forwarded_.end(done.origin);
  forwarded_.end_in_part(done.origin, [&](LaneId lane) {
    const Place leader = settings_.leader_of(lane);
    return done.refused || member_of(leader) != settings_.cluster.member ||
           std::ranges::find(done.failed_by, leader) != done.failed_by.end();
  });
}

void Publisher::on(hop::Forward& forward, LiveSink& live) {
  const auto is_elsewhere = [&](LaneId lane) {
    return member_of(settings_.leader_of(lane)) != settings_.cluster.member;
  };
  const bool is_late = std::ranges::any_of(forward.lanes, is_elsewhere);
  const bool is_refused = is_late || failed_->is_behind(forward.reply);
  // What is owed comes again for lanes alone: who is connected here gets it now.
  const bool goes_on = forward.live && forward.repeat != Repeat::none;
  if (is_refused && !goes_on) return answer(forward.reply, true);
  MessageRef kept = forward.message.message;
  const MessageView& view = kept->view();
  if (is_refused) {
    forward.lanes.clear();
    answer(std::exchange(forward.reply, {}), true);
  } else if (forward.repeat != Repeat::none) {
    using State = ForwardedPublishes::State;
    const State state = forwarded_.meet(view.origin, forward.lanes);
    if (state != State::wanted) return answer(forward.reply, state == State::under_way);
  }
  const bool is_stored = forward.reply.number != 0 && !forward.lanes.empty();
  if (is_stored) forwarded_.begin(view.origin, forward.lanes);
  if (forward.repeat != Repeat::none && forward.live) {
    forward.live = forwarded_.goes_live(view.origin);
  }
  routes_.match(view.topic, matches_);
  std::erase_if(matches_.routes, [&](const Route& route) {
    switch (route.kind) {
      case Route::Kind::connection: return !forward.live;
      case Route::Kind::session: return !std::ranges::binary_search(forward.lanes, route.place);
      default: return true;
    }
  });
  if (forward.repeat == Repeat::in_doubt) count_unwanted(forward.lanes);
  const Route from{forward.from.owner, 0, forward.from.place, forward.from_kind, 0};
  const Attempt attempt = forward.repeat == Repeat::none       ? Attempt::only
                          : forward.repeat == Repeat::in_doubt ? Attempt::in_doubt
                          : forward.live                       ? Attempt::first
                                                               : Attempt::repeat;
  sort_out(view, kept, from, attempt, live);
  Open open;
  open.forwarded = forward.reply;
  open.origin = view.origin;
  if (hand_on(view, kept, from, attempt, false, std::move(open))) return;
  if (is_stored) forwarded_.end(view.origin);
  answer(forward.reply, false);
}

}  // namespace naru::broker
