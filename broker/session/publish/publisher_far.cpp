// Publisher's part that reaches other nodes, and takes over what they forward.

#include <algorithm>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/context/retained_repeat.hpp"
#include "broker/session/publish/publish_plan.hpp"
#include "broker/session/publish/publisher.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

using storage::MessageRef;
using storage::MessageView;

// One hop to each node, whoever wants it there.
void Publisher::send_far(PublishPlan& plan, const MessageRef& kept, const ReplyTo& reply,
                         Open& open) {
  const MessageView& view = *plan.view;
  const Route& from = *plan.from;
  const Attempt attempt = plan.attempt;
  for (auto& [node, lanes] : plan.forwards) {
    const Place place = settings_.cluster.counterpart(node, settings_.shard);
    hop::Forward forward{Carried{kept},    reply.publisher,    from.kind, goes_live(attempt),
                         std::move(lanes), repeat_of(attempt), {}};
    sort_unique(forward.lanes);
    if (view.qos == 0 && settings_.cluster.is_slow(node)) {
      ++counters_.dropped_node_slow;
      continue;
    }
    const bool is_live = forward.lanes.empty();
    const bool waits = settings_.planted != PlantedFault::ignore_other_nodes;
    // Also for clean sessions alone: an acknowledged message must not vanish with the link.
    if (view.qos != 0 && waits) {
      forward.reply = reply;
      forward.reply.heard = open_.heard().tell(reply.publisher, place);
      open.wait_for(place, settings_.cluster.member);
      open.far.back().is_live = is_live;
      if (forward.live) open.far.back().live = kept;
      router_->on_forwarded(forward, open);
    }
    output_.hops[place].emplace_back(std::move(forward));
  }
}

// An answer does not say which of several parts it is about: where one is missing, that node gets
// all of them again, and knows those that it has.
void Publisher::lose(MemberNumber node, LiveSink& live) {
  const std::uint64_t end = open_.next_number();
  for (std::uint64_t number = open_.first_number(); number < end; ++number) {
    Open* const open = open_.find(number);
    if (open == nullptr) continue;
    for (Open::FarPart& part : open->take_parts_of(node)) {
      if (part.live) note_missed(node, part.live->view());
      if (settings_.planted == PlantedFault::forget_under_way) {
        if (!part.answered) open_.settle(*open, live);
      } else if (!router_->resend(part, *open) && !part.answered) {
        if (!part.is_live) {
          open->refused = true;
          open_.miss(*open);
        }
        open_.settle(*open, live);
      }
    }
  }
}

void Publisher::note_missed(MemberNumber node, const MessageView& view) {
  if (view.qos != 0) return missed_live_.note(node, view.topic);
  if (const auto report = read_missed_report(view.payload)) missed_live_.note(node, *report);
}

// Each shard of the node checks its own connections.
void Publisher::report_missed() {
  if (settings_.planted == PlantedFault::hide_missed) return;
  for (const auto& [node, report] : missed_live_.take_reports(settings_.cluster)) {
    Bytes payload;
    encode_fields(report, payload);
    MessageView view;
    view.origin = next_origin();
    view.topic = "$missed";
    view.payload = payload;
    hop::Forward forward;
    forward.message = storage::Message::make(view);
    forward.reply = {settings_.place(), open_.next_number(), {}, 0};
    Open& open = open_.add({});
    for (std::uint16_t shard = 0; shard < settings_.cluster.shards[node]; ++shard) {
      const Place place = place_of(node, shard);
      open.wait_for(place, settings_.cluster.member);
      open.far.back().is_live = true;
      forward.reply.heard = open_.heard().tell(forward.reply.publisher, place);
      output_.hops[place].emplace_back(forward);
    }
    open.far.front().live = forward.message.message;
  }
}

void Publisher::on(hop::Forward& forward, LiveSink& live) {
  const auto is_elsewhere = [&](LaneId lane) {
    return member_of(settings_.leader_of(lane)) != settings_.cluster.member;
  };
  const bool is_late = std::ranges::any_of(forward.lanes, is_elsewhere);
  const bool is_refused = is_late || open_.is_behind_failed(forward.reply);
  // What is owed comes again for lanes alone: who is connected here gets it now.
  const bool goes_on = forward.live && forward.repeat != Repeat::none;
  if (is_refused && !goes_on) return open_.answer(forward.reply, true);
  MessageRef kept = forward.message.message;
  MessageView view = kept->view();
  if (forward.from_kind == Route::Kind::rule) {
    view.user = mqtt::find_user_property(view.properties, mqtt::repeat_property).value_or("");
    kept = with_user_as_mark(view, {});
  }
  if (is_refused) {
    forward.lanes.clear();
    open_.answer(std::exchange(forward.reply, {}), true);
  } else if (forward.repeat != Repeat::none) {
    using State = ForwardedPublishes::State;
    const State state = open_.forwarded().meet(view.origin, forward.lanes);
    if (state != State::wanted) return open_.answer(forward.reply, state == State::under_way);
  }
  const bool is_stored = forward.reply.number != 0 && !forward.lanes.empty();
  if (is_stored) open_.forwarded().begin(view.origin, forward.lanes);
  if (forward.repeat != Repeat::none && forward.live) {
    forward.live = open_.forwarded().goes_live(view.origin);
  }
  const Route from{forward.from.owner, 0, forward.from.place, forward.from_kind, 0};
  const Attempt attempt = forward.repeat == Repeat::none       ? Attempt::only
                          : forward.repeat == Repeat::in_doubt ? Attempt::in_doubt
                          : forward.live                       ? Attempt::first
                                                               : Attempt::repeat;
  const PlanLease lease{spare_plan_, settings_.shards, view, from, attempt};
  PublishPlan& plan = lease.plan();
  routes_.match(view.topic, plan.matches);
  std::erase_if(plan.matches.routes, [&](const Route& route) {
    switch (route.kind) {
      case Route::Kind::connection: return !forward.live;
      case Route::Kind::session: return !std::ranges::binary_search(forward.lanes, route.place);
      case Route::Kind::rule: return forward.from_kind != Route::Kind::rule;
      default: return true;
    }
  });
  if (forward.repeat == Repeat::in_doubt) router_->count_unwanted(forward.lanes, plan.matches);
  sort_out(plan, kept, live);
  Open open;
  open.forwarded = forward.reply;
  open.origin = view.origin;
  if (plan.has_deliveries) pass_live(plan);
  if (plan.needs_hops() && hand_on(plan, kept, std::move(open))) return;
  if (is_stored) open_.forwarded().end(view.origin);
  open_.answer(forward.reply, false);
}

std::vector<hop::PublishTo> Publisher::expand(const hop::Enqueue& enqueue, LiveSink& live) {
  std::vector<hop::PublishTo> parts;
  std::array<std::uint16_t, cluster::lane_count> part_of_lane{};  // From 1.
  for (const hop::Enqueue::Lane& each : enqueue.lanes) {
    // The sender learns that this shard does not lead the lane, and sends that part again.
    if (settings_.leader_of(each.lane) != settings_.place()) continue;
    parts.push_back({enqueue.message, {}, enqueue.repeat, enqueue.reply});
    parts.back().reply.number = each.number;
    part_of_lane[each.lane] = static_cast<std::uint16_t>(parts.size());
  }
  storage::MessageRef kept = enqueue.message.message;
  const storage::MessageView& view = kept->view();
  const PublisherId& publisher = enqueue.reply.publisher;
  const Route from{publisher.owner, 0, publisher.place, enqueue.from_kind, 0};
  const bool is_owed = enqueue.repeat == Repeat::owed;
  const Attempt attempt = enqueue.live ? (is_owed ? Attempt::first : Attempt::only)
                                       : (is_owed ? Attempt::repeat : Attempt::in_doubt);
  const PlanLease lease{spare_plan_, settings_.shards, view, from, attempt};
  PublishPlan& plan = lease.plan();
  routes_.match(view.topic, plan.matches);
  std::erase_if(plan.matches.routes, [&](const Route& route) {
    return route.kind != Route::Kind::session || part_of_lane[route.place] == 0;
  });
  sort_out(plan, kept, live);
  for (Delivery& delivery : plan.shards[settings_.shard].deliveries) {
    parts[part_of_lane[delivery.place] - 1u].deliveries.push_back(std::move(delivery));
  }
  return parts;
}

void Publisher::drop_repeated_live(hop::PublishTo& publish) {
  if (publish.repeat != Repeat::owed || !settings_.cluster.is_replicated) return;
  const storage::Origin& origin = publish.message.message->view().origin;
  std::map<std::uint64_t, bool> is_first;  // By scope.
  std::erase_if(publish.deliveries, [&](const Delivery& delivery) {
    const bool is_connection = delivery.kind == Route::Kind::connection;
    if (!is_connection && (delivery.options & 3) != 0) return false;
    const auto [scope, is_new] =
        is_first.try_emplace(is_connection ? LiveOnce::connections : delivery.place);
    if (is_new) scope->second = live_once_.is_first(origin, scope->first);
    return !scope->second;
  });
}

}  // namespace naru::broker
