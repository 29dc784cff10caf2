#include "broker/session/publish/publisher.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/routing/origin_node.hpp"
#include "broker/mqtt/types.hpp"
#include "broker/mqtt/user_properties.hpp"
#include "broker/session/context/device_names.hpp"
#include "broker/session/context/retained_repeat.hpp"
#include "broker/session/hop/live_batch.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/publish/direct_router.hpp"
#include "broker/session/publish/drop_notice.hpp"
#include "broker/session/publish/publish_plan.hpp"
#include "broker/session/publish/replicated_router.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {

using storage::MessageRef;
using storage::MessageView;

namespace {

BytesView no_more(Late what) {
  switch (what) {
    case Late::will: return "the will is no longer authorized";
    case Late::delayed: return "the delayed publish is no longer authorized";
    case Late::response: return "the Response Topic of a command is no longer authorized";
  }
  return {};
}

// A device's template replaces the listeners' ACLs.
bool is_still_authorized(const Gate& gate, const FleetSettings& fleet, Late what,
                         const AclSubject& subject, BytesView topic) {
  if (!fleet.credentials) return gate.admits_late(what, subject, topic);
  const bool has_own_id = subject.user == subject.client_id;
  // The will was authorized at CONNECT. Delayed publishes wait for the registry.
  if (!fleet.credentials->is_loaded() &&
      (has_own_id || is_program_of(fleet, subject.client_id, subject.user))) {
    return true;
  }
  const BytesView owner = certified_owner(fleet, subject.client_id);
  if (!has_own_id && !owner.empty() && owner != subject.user) return false;
  const auto device = fleet.credentials->find_device(subject.user);
  if (device && !device->is_active && what == Late::delayed) return false;
  if (device && device->acl) return device->acl->could_grant(subject, Access::write, topic);
  return gate.admits_late(what, subject, topic);
}

// What a subscription makes of a message: its QoS, and the retain flag where it asked for that.
std::uint8_t delivery_options(const ShardSettings& settings, const MessageView& view,
                              std::uint8_t subscription) {
  const std::uint8_t qos = settings.delivery_qos(view.qos, subscription & qos_bits);
  const bool retain = view.retain && (subscription & retain_as_published) != 0;
  return static_cast<std::uint8_t>(qos | (retain ? retain_flag : 0));
}

// Returns true if the sender still has the message, and learns of a failure. A persistent session
// would repeat only its PUBREL.
bool can_be_resent(const MessageView& view, const Route& from, const Waiter& waiter) {
  if (waiter.kind == Waiter::Kind::completion) return from.kind == Route::Kind::connection;
  return view.qos != 0 &&
         (waiter.kind == Waiter::Kind::connection || waiter.kind == Waiter::Kind::request);
}

// A client with several matching filters gets one message with the best QoS and all ids.
void merge_owners(PublishPlan& plan) {
  auto& routes = plan.matches.routes;
  const auto order = [](const Route& a, const Route& b) {
    return std::tie(a.kind, a.place, a.owner) < std::tie(b.kind, b.place, b.owner);
  };
  std::ranges::stable_sort(routes, order);
  std::size_t kept = 0;
  for (const Route& route : routes) {
    const bool same = kept > 0 && routes[kept - 1].same_owner(route);
    if (!same) {
      routes[kept++] = route;
      plan.merged_ids.emplace_back();
    } else {
      Route& best = routes[kept - 1];
      const std::uint8_t flags = (best.options | route.options) & retain_as_published;
      // No local counts only when every one of the filters says so.
      const std::uint8_t local = best.options & route.options & no_local;
      best.options =
          static_cast<std::uint8_t>(std::max(best.options & 3, route.options & 3) | flags | local);
    }
    if (route.subscription_id != 0) plan.merged_ids[kept - 1].push_back(route.subscription_id);
  }
  routes.resize(kept);
}

}  // namespace

Publisher::Publisher(const ShardSettings& settings, const RouteTable& routes, const RuleSet& rules,
                     ShardOutput& output, ShardCounters& counters, RetainedWatch& watch, Rng rng)
    : settings_(settings),
      routes_(routes),
      output_(output),
      counters_(counters),
      watch_(watch),
      rules_(settings, rules, counters),
      last_origin_{origin_node(settings.node, rng.next()), settings.incarnation, settings.shard,
                   0} {
  if (settings.cluster.is_replicated) {
    router_ = std::make_unique<ReplicatedRouter>(settings, output, counters, open_);
  } else {
    router_ = std::make_unique<DirectRouter>(settings, output, counters, open_);
  }
}

Publisher::~Publisher() = default;

std::uint16_t Publisher::shard_of_topic(BytesView topic) const {
  return settings_.shard_of_lane(cluster::lane_of(topic));
}

void Publisher::match(BytesView topic, Matches& matches) {
  routes_.match(topic, matches);
  budget_.spend(matches.levels + matches.routes.size());
}

const std::vector<Route>& Publisher::probe(BytesView topic) {
  match(topic, probed_);
  return probed_.routes;
}

bool Publisher::is_wanted(BytesView topic) { return !probe(topic).empty(); }

bool Publisher::has_state_rule(BytesView topic) {
  return std::ranges::any_of(probe(topic), [this](const Route& route) {
    return route.kind == Route::Kind::rule &&
           rules_.rules()[static_cast<std::size_t>(route.owner)].stream == state_stream;
  });
}

bool Publisher::has_password(BytesView user) const {
  return gate_ != nullptr && gate_->has_user(user);
}

bool Publisher::has_subscriber(BytesView topic) {
  return std::ranges::any_of(probe(topic),
                             [](const Route& route) { return route.kind != Route::Kind::rule; });
}

bool Publisher::has_subscriber(BytesView topic, const Route& client) {
  return std::ranges::any_of(probe(topic), [&](const Route& route) {
    if (route.kind != Route::Kind::node) return route.same_owner(client);
    return client.kind == Route::Kind::connection && route.place == member_of(client.place);
  });
}

bool Publisher::has_rule(BytesView topic) {
  return std::ranges::count(probe(topic), Route::Kind::rule, &Route::kind) != 0;
}

bool Publisher::report_discarded(const MessageView& view, const TopicClass& topic,
                                 const Route& from, const Waiter& waiter) {
  const PlanLease lease{spare_plan_, settings_.shards, view, from, Attempt::only};
  PublishPlan& plan = lease.plan();
  match(view.topic, plan.matches);
  merge_owners(plan);
  const bool has_bridges = !drop_notice_clients(settings_).empty();
  std::vector<std::size_t> places;
  for (const Route& route : plan.matches.routes) {
    if (route.kind == Route::Kind::rule) places.push_back(static_cast<std::size_t>(route.owner));
    // Only its lane knows whether a session is that of a bridge.
    if (has_bridges && route.kind == Route::Kind::session && !route.same_owner(from))
      add_target(plan, route, drop_notice_qos);
  }
  plan.discarded = rules_.report_discarded(places, topic, view);
  Open open;
  open.waiter = waiter;
  return hand_on(plan, make_drop_notice(view), std::move(open));
}

bool Publisher::has_durable_target(const MessageView& view, const TopicClass& topic) {
  if (view.retain || topic.is_appended()) return true;
  return std::ranges::any_of(probe(view.topic), [](const Route& route) {
    return route.kind == Route::Kind::rule || route.is_queued();
  });
}

void Publisher::add_target(PublishPlan& plan, const Route& route, std::uint8_t options) {
  const std::uint16_t shard = route.kind == Route::Kind::connection
                                  ? shard_in(route.place)
                                  : settings_.shard_of_lane(route.place);
  Delivery delivery{route.kind, route.place, route.owner, options, {}};
  const auto place = static_cast<std::size_t>(&route - plan.matches.routes.data());
  if (place < plan.merged_ids.size()) {
    delivery.subscription_ids = plan.merged_ids[place];
  } else if (route.subscription_id != 0) {
    delivery.subscription_ids = {route.subscription_id};
  }
  plan.shards[shard].deliveries.push_back(std::move(delivery));
  plan.has_deliveries = true;
  // A sender of QoS 0 waits for nothing.
  if (route.kind == Route::Kind::session && (options & 3) != 0 && plan.view->qos != 0) {
    plan.shards[shard].is_durable = true;
  }
}

void Publisher::sort_out(PublishPlan& plan, MessageRef& kept, LiveSink& live) {
  const MessageView& view = *plan.view;
  const Attempt attempt = plan.attempt;
  if (plan.matches.filters > 1) merge_owners(plan);
  std::vector<std::uint32_t> ids;
  std::optional<bool> is_repeat;
  for (const Route& route : plan.matches.routes) {
    if (route.kind == Route::Kind::rule) {
      plan.rule_hits.push_back(static_cast<std::size_t>(route.owner));
      continue;
    }
    if (route.kind == Route::Kind::node) {
      if (goes_live(attempt) && settings_.cluster.reaches(route.place))
        plan.forwards.try_emplace(route.place);
      continue;
    }
    if ((route.options & no_local) != 0 && route.same_owner(*plan.from)) continue;
    const std::uint8_t options = delivery_options(settings_, view, route.options);
    const bool stored = route.kind == Route::Kind::session && (options & 3) != 0;
    if (!goes_live(attempt) && !stored) continue;
    if (route.kind != Route::Kind::connection || route.place != settings_.place()) {
      const bool is_late = attempt != Attempt::only && route.kind == Route::Kind::session &&
                           (route.options & no_local) != 0;
      add_target(plan, route, static_cast<std::uint8_t>(options | (is_late ? not_to_sender : 0)));
      continue;
    }
    if (attempt == Attempt::first && settings_.cluster.is_replicated) {
      if (!is_repeat) is_repeat = !live_once_.is_first(view.origin, LiveOnce::connections);
      if (*is_repeat) continue;
    }
    if (view.retain) watch_.came_live({route.place, route.owner}, view.topic);
    const auto place = static_cast<std::size_t>(&route - plan.matches.routes.data());
    if (place < plan.merged_ids.size()) {
      live.deliver(route.owner, view, kept, options, plan.merged_ids[place]);
    } else {
      ids.clear();
      if (route.subscription_id != 0) ids.push_back(route.subscription_id);
      live.deliver(route.owner, view, kept, options, ids);
    }
  }
}

void Publisher::send(PublishPlan& plan, const MessageRef& kept, const ReplyTo& reply, Open& open) {
  const MessageView& view = *plan.view;
  const Repeat repeat = repeat_of(plan.attempt);
  const auto to_place = [&](Place place) {
    return ReplyTo{reply.place, reply.number, reply.publisher,
                   open_.heard().tell(reply.publisher, place)};
  };
  const auto put_in_lane = [&](LaneId lane, auto hop) {
    if (view.qos != 0) {
      hop.reply = reply;
      if (!router_->send(lane, std::move(hop), repeat, true, open)) plan.is_refused = true;
      return;
    }
    const Place place = settings_.leader_of(lane);
    if (place == nowhere) return;
    if (settings_.cluster.is_slow(member_of(place))) {
      ++counters_.dropped_node_slow;
    } else {
      output_.hops[place].emplace_back(std::move(hop));
    }
  };
  for (std::uint16_t shard = 0; plan.has_deliveries && shard < settings_.shards; ++shard) {
    PublishPlan::ShardPart& part = plan.shards[shard];
    if (part.deliveries.empty()) continue;
    const Place place = place_of(settings_.cluster.member, shard);
    const ReplyTo to = part.is_durable ? to_place(place) : ReplyTo{};
    if (part.is_durable) ++open.parts;
    output_.hops[place].emplace_back(
        hop::PublishTo{Carried{kept}, std::move(part.deliveries), repeat, to});
  }
  if (!plan.rule_hits.empty() || plan.appended != nullptr) {
    const MessageView& received = *plan.received;
    const MessageRef original = &received == &view ? nullptr : storage::Message::make(received);
    for (hop::StreamAppend& append : rules_.ask_all(plan.rule_hits, plan.appended,
                                                    original ? original : kept, received, repeat))
      put_in_lane(append.lane, std::move(append));
  }
  for (hop::StreamAppend& notice : plan.discarded) {
    const LaneId lane = notice.lane;
    put_in_lane(lane, std::move(notice));
  }
  if (plan.command_reply != nullptr) {
    const LaneId lane = cluster::lane_of(plan.command_reply->device);
    put_in_lane(lane, std::move(*plan.command_reply));
  }
  if (plan.retains) {
    const Place place = place_of(settings_.cluster.member, shard_of_topic(view.topic));
    if (view.qos != 0) ++open.parts;
    output_.hops[place].emplace_back(
        hop::RetainedPut{Carried{kept}, view.qos != 0 ? to_place(place) : ReplyTo{}, repeat});
  }
}

void Publisher::begin_turn(StoreMillis now) {
  now_ = now;
  if (settings_.can_be_gateway())
    last_origin_.number = std::max(last_origin_.number, now * origins_per_ms);
  budget_.begin_turn();
  rules_.on_time(now);
  missed_live_.on_time(now);
  router_->on_time(now);
}

bool Publisher::refuse_for_full_disk(const PublishPlan& plan) {
  const MessageView& view = *plan.received;
  const auto is_queued_here = [&](const Route& route) {
    const bool is_own = (route.options & no_local) != 0 && route.same_owner(*plan.from);
    return route.kind == Route::Kind::session && route.is_queued() && !is_own &&
           member_of(settings_.leader_of(route.place)) == settings_.cluster.member &&
           !has_ended_(route);
  };
  std::vector<std::size_t> places;
  for (const Route& route : plan.matches.routes) {
    if (route.kind == Route::Kind::rule && std::ranges::count(places, route.owner) == 0)
      places.push_back(static_cast<std::size_t>(route.owner));
  }
  const RuleEngine::Preview preview = rules_.preview(places, view);
  const bool lacks_session_space =
      !room_.sessions && (preview.has_local_report || (view.retain && !view.payload.empty()) ||
                          std::ranges::any_of(plan.matches.routes, is_queued_here));
  if (!lacks_session_space && (room_.streams || !preview.has_local_record)) return false;
  ++counters_.refused_disk_full;
  for (hop::StreamAppend& notice : preview.notices) {
    const Place leader = settings_.leader_of(notice.lane);
    if (leader != nowhere) output_.hops[leader].emplace_back(std::move(notice));
  }
  return true;
}

void Publisher::apply_default_expiry(PublishPlan& plan, MessageRef& kept) const {
  const MessageView& view = *plan.received;
  const auto is_rule = [](const Route& route) { return route.kind == Route::Kind::rule; };
  if (view.expires_at != 0 || (!view.retain && std::ranges::all_of(plan.matches.routes, is_rule)))
    return;
  const DefaultExpiry* const line =
      find_default_expiry(settings_.default_expiries, settings_.command_prefix, view.topic);
  if (line == nullptr || line->seconds == 0 || mqtt::is_drop_notice(view.properties, view.payload))
    return;
  plan.expiring = view;
  plan.expiring.expires_at = now_ + StoreMillis{line->seconds} * 1000;
  plan.view = &plan.expiring;
  plan.borrowed = std::exchange(kept, nullptr);
}

Publisher::Outcome Publisher::publish(const MessageView& received, const TopicClass& topic,
                                      MessageRef kept, const Route& from, Attempt attempt,
                                      const Waiter& waiter, LiveSink& live,
                                      hop::CommandReply* command_reply) {
  const PlanLease lease{spare_plan_, settings_.shards, received, from, attempt};
  PublishPlan& plan = lease.plan();
  match(received.topic, plan.matches);
  if (topic.skips_subscribers()) {
    plan.matches.routes.clear();
  } else {
    plan.retains = received.retain;
  }
  if (!settings_.default_expiries.empty()) apply_default_expiry(plan, kept);
  const MessageView& view = *plan.view;
  if (topic.is_appended()) plan.appended = &topic;
  plan.command_reply = command_reply;
  const bool matched =
      !plan.matches.routes.empty() || command_reply != nullptr || plan.appended != nullptr;
  if (!matched) ++counters_.no_match;
  if (attempt == Attempt::repeat) router_->on_repeat(view, plan.matches);
  // A command's reply and a device's request are left to their lanes, which have more space.
  const bool is_full = room_ != DiskRoom{} && !topic.is_always_stored() &&
                       can_be_resent(view, from, waiter) && refuse_for_full_disk(plan);
  const bool overtakes = view.qos != 0 && open_.has_missed({from.place, from.owner});
  if (overtakes) {
    // An outbox repeats only what is stored, so clean sessions get its message now or never.
    std::erase_if(plan.matches.routes, [attempt](const Route& route) {
      const bool is_live = route.kind == Route::Kind::connection || route.kind == Route::Kind::node;
      return !is_live || attempt != Attempt::first;
    });
  }
  for (const MemberNumber node : settings_.cluster.unknown) {
    const bool is_live = attempt == Attempt::first || (attempt == Attempt::only && !overtakes);
    if (is_live && view.qos != 0 && node != settings_.cluster.member)
      missed_live_.note(node, view.topic);
  }
  const bool is_refused = is_full || !router_->take_lanes(plan);
  if (is_refused) plan.matches.routes.clear();
  if (is_refused || overtakes) plan.refuse();
  sort_out(plan, kept, live);
  if (plan.has_deliveries) pass_live(plan);
  if (!plan.needs_hops()) return {matched, false, {}};
  Open open;
  open.waiter = waiter;
  const bool waits = hand_on(plan, std::move(kept), std::move(open));
  const RuleCost cost = rules_.take_cost();
  budget_.spend(cost.steps);
  if (waits) open_.charge_newest(cost.grown_bytes);
  return {matched, waits, cost};
}

// To connections of other shards, where nobody has to store it and no retained copy races it.
void Publisher::pass_live(PublishPlan& plan) {
  const MessageView& view = *plan.view;
  const bool may_be_repeated = plan.attempt == Attempt::first && settings_.cluster.is_replicated;
  if (view.retain || may_be_repeated) return;
  const auto is_live = [](const Delivery& each) { return each.kind == Route::Kind::connection; };
  for (std::uint16_t shard = 0; shard < settings_.shards; ++shard) {
    std::vector<Delivery>& to = plan.shards[shard].deliveries;
    if (to.empty() || !std::ranges::all_of(to, is_live)) continue;
    pack_live(view, to, output_.hops[place_of(settings_.cluster.member, shard)]);
    to.clear();
  }
}

// What is not done at once goes to other shards and nodes. True: something has to be committed.
bool Publisher::hand_on(PublishPlan& plan, MessageRef kept, Open open) {
  const MessageView& view = *plan.view;
  if (!kept) kept = storage::Message::make(view);
  const PublisherId publisher{plan.from->place, plan.from->owner};
  const ReplyTo reply{settings_.place(), open_.next_number(), publisher, 0};
  if (plan.retains && !plan.rule_hits.empty() && goes_live(plan.attempt) &&
      mqtt::find_user_property(view.properties, mqtt::repeat_property)) {
    plan.rule_hits.clear();
    hop::Forward for_rules;
    for_rules.message = Carried{with_user_as_mark(*plan.received, plan.received->user)};
    for_rules.from_kind = Route::Kind::rule;
    if (view.qos != 0) {
      for_rules.reply = {reply.place, reply.number, {}, 0};
      ++open.parts;
    }
    output_.hops[place_of(settings_.cluster.member, shard_of_topic(view.topic))].emplace_back(
        std::move(for_rules));
  }
  send(plan, kept, reply, open);
  if (plan.has_queues) router_->send_to_queues(plan, kept, reply, open);
  if (!plan.forwards.empty()) send_far(plan, kept, reply, open);

  open.publisher = reply.publisher;
  if (plan.is_refused) {
    open_.miss(open);
    refuse(open, reply.number);
  }
  if (open.parts == 0) return false;
  open_.add(std::move(open));
  return true;
}

void Publisher::publish_later(hop::PublishLater later, const Waiter& waiter) {
  const Place place = settings_.leader_of(later.lane);
  if (waiter.kind == Waiter::Kind::nobody) {
    if (place != nowhere) output_.hops[place].emplace_back(std::move(later));
  } else {
    const PublisherId publisher = later.session != 0
                                      ? PublisherId{later.lane, later.session}
                                      : PublisherId{settings_.place(), later.connection};
    later.reply = {settings_.place(), open_.next_number(), publisher, 0};
    Open& open = open_.add({});
    open.waiter = waiter;
    open.publisher = publisher;
    const LaneId lane = later.lane;
    const std::uint64_t number = later.reply.number;
    if (!router_->send(lane, std::move(later), Repeat::none, false, open)) refuse(open, number);
  }
}

void Publisher::refuse(Open& open, std::uint64_t number) {
  ++open.parts;
  output_.hops[settings_.place()].emplace_back(hop::Refused{number});
}

void Publisher::send_spooled(const SpooledHop& hop, const Waiter& waiter) {
  const std::uint64_t number = open_.next_number();
  Open& open = open_.add({});
  open.waiter = waiter;
  router_->send_spooled(hop, number, open);
}

bool Publisher::admits_late(Late what, const AclSubject& subject, BytesView topic) {
  // The topic was an ordinary one if the message is older than the first command_grant.
  const bool is_reserved =
      classify_topic(settings_, topic, subject.client_id).kind == TopicKind::command_request;
  if (!is_reserved &&
      (gate_ == nullptr || is_still_authorized(*gate_, settings_.fleet, what, subject, topic)))
    return true;
  ++counters_.denied_publishes;
  output_.denials.push_back({Denial::Kind::publish,
                             Bytes{subject.client_id},
                             Bytes{subject.user},
                             {},
                             Bytes{topic},
                             Bytes{no_more(what)},
                             0});
  return false;
}

Redriven Publisher::redrive(const std::vector<DeadLetter>& letters, const Waiter& waiter) {
  Redriven done;
  std::vector<hop::StreamAppend> appends;
  for (const DeadLetter& letter : letters) {
    const std::span<hop::StreamAppend> made = rules_.ask_again(letter);
    if (made.empty()) {
      ++done.left_out;
      continue;
    }
    const bool is_letter =
        made.front().stream != state_stream && is_dead(static_cast<StreamNote>(made.front().note));
    ++(is_letter ? done.dead : done.taken);
    std::ranges::move(made, std::back_inserter(appends));
  }
  budget_.spend(rules_.take_cost().steps);
  if (!appends.empty()) append(std::move(appends), waiter);
  return done;
}

void Publisher::append(std::vector<hop::StreamAppend> appends, const Waiter& waiter) {
  Open open;
  open.waiter = waiter;
  const ReplyTo reply{settings_.place(), open_.next_number(), {}, 0};
  const auto is_away = [&](const hop::StreamAppend& append) {
    return settings_.leader_of(append.lane) == nowhere;
  };
  // Several records are refused together, so that a repeat stores none twice. A single record
  // waits for its lane's next leader, as a publish does.
  if (appends.size() > 1 && std::ranges::any_of(appends, is_away)) {
    refuse(open, reply.number);
    appends.clear();
  }
  for (hop::StreamAppend& append : appends) {
    const LaneId lane = append.lane;
    append.reply = reply;
    if (!router_->send(lane, std::move(append), Repeat::none, false, open))
      refuse(open, reply.number);
  }
  open_.add(std::move(open));
}

void Publisher::on(const hop::Committed& committed, LiveSink& live) {
  Open* const open = router_->on(committed);
  if (open == nullptr) return;
  if (committed.failure != 0) {
    open_.heard().hear(committed.publisher, committed.by, committed.failure);
    open->failed_by.push_back(committed.by);
  }
  open_.settle(*open, live);
}

void Publisher::on(const hop::Refused& refused, LiveSink& live) {
  Open* const open = router_->on(refused);
  if (open == nullptr) return;
  open->refused = true;
  open_.settle(*open, live);
}

}  // namespace naru::broker
