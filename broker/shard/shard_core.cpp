#include "broker/shard/shard_core.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/context/planted_fault.hpp"
#include "broker/session/context/retained_repeat.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/hop/joined_report.hpp"
#include "broker/session/hop/live_batch.hpp"
#include "broker/session/leader/lane_groups.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/peer/far_hops.hpp"
#include "broker/shard/bridge_calls.hpp"
#include "broker/shard/shard_fleet.hpp"
#include "storage/base/check.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/tagged.hpp"

namespace naru::broker {

namespace {
constexpr Millis look_again{20};  // Whether other nodes have answered.

// Returns true if it has rejected the hop; see TakeoverFence. Without replication a lane cannot
// tell a spool's acknowledged messages from other repeats.
template <class StoredHop>
bool refuse_if_taken_over(LaneShard& lanes, LaneFleet& fleet, const StoredHop& hop) {
  if (!lanes.context().settings.cluster.is_replicated) return false;
  const storage::MessageView& message = hop.message.message->view();
  TakeoverFence& fence = lanes.parts().takeovers;
  if (hop.repeat == Repeat::in_doubt) {  // An earlier leader may have seen the newer connection.
    const LaneId home = cluster::lane_of(message.sender);
    const auto row = lanes.context().decides(home)
                         ? fleet.presence().describe(lanes.lane(home), message.sender)
                         : std::nullopt;
    if (row) fence.note_connection(message.sender, row->epoch, row->connected_at);
  }
  if (fence.admits(message, hop.repeat, hop.reply)) return false;
  lanes.context().units.refuse(hop.reply);
  return true;
}

void append_to_stream(LaneShard& lanes, LaneFleet& fleet, hop::StreamAppend& record) {
  UnitDraft unit{lanes.context().units};
  if (!record.report_note.empty()) {
    hop::StreamAppend report = take_report(record);
    // The sender's newer reports wait behind a refused record, so no guard may rely on this one.
    const bool is_refused = record.reply.number != 0 && !lanes.context().room.streams;
    if (is_refused) fleet.states().refuse_for_full_disk(report);
    if (is_refused || !fleet.on_report(report, unit)) record.reply = half_of(record.reply);
  }
  lanes.streams().on(record, unit);
}
}  // namespace

ShardCore::ShardCore(ShardSettings settings, RouteTable& routes, const Gate& gate,
                     const RuleSet& rules, Rng rng)
    : settings_(std::move(settings)),
      routes_(routes),
      publisher_(
          std::make_unique<Publisher>(settings_, routes, rules, output_, counters_, watch_, rng)),
      lanes_(settings_, routes_, *publisher_, output_, counters_, watch_),
      devices_(std::make_unique<ShardFleet>(lanes_.context(), lanes_.parts(), *publisher_)),
      front_(std::make_unique<Front>(settings_, routes_, gate, *publisher_, output_, counters_,
                                     retained_, rng)) {
  output_.hops.begin(settings_.cluster.member, settings_.shards);
  publisher_->use_gate(gate);
}

ShardCore::~ShardCore() = default;

TelemetryBeat& ShardCore::beat() { return lanes_.context().units.beat(); }
LaneFleet& ShardCore::fleet() { return devices_->fleet; }
LaneFirmware& ShardCore::firmware() { return devices_->firmware; }
LaneShadows& ShardCore::shadows() { return devices_->shadows; }

// What clients have sent while this process stood still is read before anybody else can say that
// the word of other nodes is overdue. Until they have answered, or are given up, it waits.
void ShardCore::begin_turn(Instant now, StoreMillis store_now, WallMillis wall) {
  beat().begin_turn(now, wall);
  const bool is_late = now > routes_.good_until();
  look_at_ = is_late ? now + look_again : Instant::never();
  if (std::exchange(is_late_, is_late) != is_late) set_cluster(settings_.cluster);
  publisher_->begin_turn(store_now);
  routes_.begin_turn();
  front_->on_time(now, store_now, wall);
  lanes_.on_time(now, store_now, wall);
  for (walked_ = 0; !walks_.empty() && walked_ < limits::retained_walks_of_turn;) {
    answer(walks_.front().query, walks_.front().asker);
    walks_.pop_front();
  }
}

void ShardCore::use_definitions(const ShardSettings& settings) {
  fleet().flush();  // Unwritten alerts belong to the old definitions.
  settings_.stream_keys = settings.stream_keys;
  settings_.fleet = settings.fleet;
  devices_->configure(settings_.fleet);
}

void ShardCore::reload(const ShardSettings& settings) {
  use_definitions(settings);
  static_cast<DeliverySettings&>(settings_) = settings;
  settings_.max_inflight = settings.max_inflight;
  settings_.max_payload_size = settings.max_payload_size;
  settings_.max_queued_messages = settings.max_queued_messages;
  settings_.max_queued_bytes = settings.max_queued_bytes;
  settings_.max_delayed_messages = settings.max_delayed_messages;
  settings_.drop_oldest = settings.drop_oldest;
  const bool lasts_otherwise = settings_.session_expiry_max_s != settings.session_expiry_max_s;
  settings_.session_expiry_max_s = settings.session_expiry_max_s;
  settings_.max_keep_alive_s = settings.max_keep_alive_s;
  settings_.limits = settings.limits;
  settings_.connection_messages = settings.connection_messages;
  front_->reload();
  if (lasts_otherwise) lanes_.reload();
}

void ShardCore::use_rules(const RuleSnapshot& rules) {
  if (rules.version <= settings_.rules.version) return;
  const RuleSnapshot before = std::exchange(settings_.rules, rules);
  if (rules.rules != before.rules) publisher_->use_rules(*rules.rules);
  if (rules.is_incomplete != before.is_incomplete) set_cluster(settings_.cluster);
}

void ShardCore::set_room(DiskRoom room, bool low_memory) {
  settings_.low_memory = low_memory;
  if (low_memory) room.streams = room.sessions = false;
  lanes_.set_room(room);
  publisher_->set_room(room, [this](const Route& route) {
    return lanes_.context().decides(route.place) &&
           lanes_.lane(route.place).find_session(route.owner) == nullptr;
  });
  front_->disconnector().set_disk_space(room == DiskRoom{});
}

void ShardCore::on_committed(const std::vector<storage::CommitOutcome>& outcomes) {
  lanes_.on_committed(outcomes, live_);
}

bool ShardCore::end_turn(unsigned rounds) {
  std::vector<Hop>& waiting = output_.hops[settings_.place()];
  bool is_left = false;
  do {
    for (; !waiting.empty() && rounds != 0; --rounds) {
      std::swap(local_, waiting);
      for (Hop& hop : local_) {
        if (encode_hops) {
          Bytes bytes;
          encode_variant(hop, bytes);
          Hop copy;
          NARU_CHECK(decode_variant(bytes, copy));
          dispatch(copy);
        } else {
          dispatch(hop);
        }
      }
      HopBatches::clear(local_);
    }
    is_left = lanes_.end_turn(live_);
    fleet().replies().end_turn(live_);
  } while (!waiting.empty() && rounds != 0);
  routes_.end_turn();
  if (settings_.cluster.is_replicated) output_.horizon.clear();  // The replicas maintain it.
  const std::size_t pending = std::max(lanes_.pending_bytes(), publisher_->grown_bytes());
  if (pending > limits::uncommitted_bytes_per_shard) is_disk_behind_ = true;
  if (pending < limits::uncommitted_bytes_per_shard / 2) is_disk_behind_ = false;
  const bool all_read = front_->resume_paused(node_pressure_ | (is_disk_behind_ ? on_disk : 0));
  if (is_left || !waiting.empty() || !walks_.empty() || routes_.has_abandoned()) return true;
  return !all_read && publisher_->budget().has_run_out();
}

std::vector<LaneProposal> ShardCore::take_proposals() {
  if (!output_.fences.empty() || is_disk_behind_) beat().hurry();
  const bool has_proposals = lanes_.context().units.replicated().has_proposals();
  if (beat().holds(TelemetryBeat::Stage::proposals, has_proposals) || !has_proposals) return {};
  std::vector<LaneProposal> proposals = lanes_.take_proposals();
  for (LaneProposal& each : proposals) each.is_on_beat = beat().is_gathering();
  return proposals;
}

std::map<Place, HopBatches::Batch> ShardCore::take_remote_hops() {
  return settings_.cluster.is_replicated ? beat().take_hops(output_.hops)
                                         : output_.hops.take_away();
}

Instant ShardCore::next_deadline() const {
  return std::min({front_->next_deadline(), lanes_.next_deadline(), look_at_});
}

void ShardCore::Live::deliver(ConnectionId connection, const storage::MessageView& view,
                              storage::MessageRef& kept, std::uint8_t options,
                              const std::vector<std::uint32_t>& ids) {
  shard_.front_->outbound().deliver(connection, view, kept, options, ids);
}

void ShardCore::Live::on_published(const Waiter& waiter, bool failed) {
  if (waiter.kind == Waiter::Kind::outbox) {
    shard_.lanes_.on_outbox_published(static_cast<LaneId>(waiter.place), waiter.owner, failed);
  } else if (waiter.kind == Waiter::Kind::spool) {
    shard_.lanes_.spool().on_published(static_cast<MemberNumber>(waiter.place), waiter.owner,
                                       failed);
  } else if (waiter.kind == Waiter::Kind::request) {
    shard_.output_.answered.push_back({waiter.owner, failed});
  } else if (place_of(waiter.owner) != shard_.settings_.place()) {
    // A QoS 2 publish of a lasting session that nobody stored; its connection is on another node.
    const auto packet_id = static_cast<std::uint16_t>(waiter.place);
    const Hop word = failed ? Hop{hop::Evict{waiter.owner, quota_exceeded}}
                            : Hop{hop::Completed{waiter.owner, packet_id, true}};
    shard_.output_.hops[place_of(waiter.owner)].push_back(word);
  } else {
    shard_.front_->inbound().on_published(waiter, failed);
  }
}

void ShardCore::tell(const std::vector<BrokerTopic>& news) {
  for (const BrokerTopic& each : news) {
    const storage::MessageRef message =
        broker_topics_.change(each, publisher_->next_origin(), lanes_.context().wall);
    if (!message || !publisher_->is_wanted(each.topic)) continue;
    publisher_->publish(message->view(), message, {}, Publisher::Attempt::only, {}, live_);
  }
}

// A first step keeps its place among the publishes; when a later one is taken, nobody minds.
void ShardCore::on(hop::RetainedQuery& query) {
  const bool is_asked_by_lane = query.session != 0 && query.until != 0;
  const Place to = is_asked_by_lane ? settings_.leader_of(query.lane) : place_of(query.connection);
  if (query.until == 0 || walked_ < limits::retained_walks_of_turn) return answer(query, to);
  walks_.push_back({std::move(query), to});
}

void ShardCore::answer(const hop::RetainedQuery& query, Place asker) {
  const bool has_time = walked_++ < limits::retained_walks_of_turn;
  hop::RetainedFound found =
      lanes_.find(query, has_time ? limits::retained_topics : limits::retained_topics_few);
  if (query.until == 0) broker_topics_.add_to(found, query);
  output_.hops[asker].emplace_back(std::move(found));
}

// For a lasting session it comes by the front that has asked, which may be on another node.
void ShardCore::on(hop::RetainedFound& found) {
  const SubscriberId who = RetainedWatch::subscriber_of(found.rest.query);
  const ConnectionId connection = found.connection;
  const bool first = found.first;
  const Place home = found.session != 0 ? settings_.leader_of(found.lane) : settings_.place();
  if (home != settings_.place()) {
    if (home != nowhere) output_.hops[home].emplace_back(std::move(found));
  } else if (found.session != 0) {
    if (first && place_of(connection) != home) watch_.asked(who, 1);  // Its front was.
    lanes_.on(found);
  } else {
    front_->outbound().on(found);
  }
  if (watch_.answered(who, first)) front_->subscriptions().on_retained_started(connection);
}

// ---- other nodes -------------------------------------------------------------------------------

namespace {

// What a group says has no codes: its member's front has them.
Hop word_of(hop::Subscribed&& then) {
  if (then.codes.empty()) return hop::GroupJoined{then.connection, then.packet_id};
  return std::move(then);
}

}  // namespace

// A publish that another node matches from now on finds them there, when one of its shards has
// answered behind the news of them.
void ShardCore::on(hop::RoutesAdded& added) {
  std::vector<Place> others;
  settings_.cluster.each_node([&](MemberNumber node) {
    others.push_back(settings_.cluster.counterpart(node, settings_.shard));
  });
  if (others.empty() || settings_.planted == PlantedFault::skip_barrier) {
    output_.hops[added.to].emplace_back(word_of(std::move(added.then)));
  } else {
    announced_.emplace(fences_.raise(others), std::move(added));
  }
}

void ShardCore::on(hop::Forward& forward) {
  if (forward.from_kind == Route::Kind::rule) {
    const storage::MessageView& copy = forward.message.message->view();
    const auto* const held = lanes_.parts().retained.index().find(copy.topic);
    if (held != nullptr && held->message && is_repeat_of(copy, held->message->view()))
      return lanes_.context().units.accept(forward.reply);
  } else if (is_missed_report(forward)) {
    const auto report = read_missed_report(forward.message.message->view().payload);
    if (report) front_->missed_subscribers().on(*report);
  }
  publisher_->on(forward, live_);
}

void ShardCore::on(hop::StreamAppend& append) {
  beat().note(append);
  if (refuse_if_taken_over(lanes_, fleet(), append)) return;
  if (append.stream == bridge_stream) return requeue_for_bridge(*this, append);
  if (!devices_->uploads.admit(append)) return;
  if (append.stream == state_stream) return fleet().on(append);
  append_to_stream(lanes_, fleet(), append);
}

void ShardCore::on(const hop::Enqueue& enqueue) {
  for (hop::PublishTo& part : publisher_->expand(enqueue, live_)) {
    if (!refuse_if_taken_over(lanes_, fleet(), part)) on(part);
  }
}

void ShardCore::on(hop::PublishTo& publish) {
  publisher_->drop_repeated_live(publish);
  lanes_.on(publish, live_);
}

// What members here have of groups that are led there.
void ShardCore::on(hop::LentQuery& query) {
  hop::LentFound found{settings_.place(), query.number, {}, {}};
  if (!lanes_.groups().find_lent(query, found)) return;
  for (const auto& c : front_->connections()) {
    const auto add = [&](AnswerKind kind, const GroupPlace& place, mqtt::PacketId id) {
      if (place.number == 0 || !std::ranges::binary_search(query.lanes, place.lane)) return;
      found.held.push_back({place, kind, c->id, id, 0, 0, 0});
    };
    for (const auto& [id, lent] : c->outbound.lent) {
      add(lent.is_received ? AnswerKind::received : AnswerKind::held, lent.place, id);
    }
    c->outbound.waiting.each(
        [&](const WaitingMessage& each) { add(AnswerKind::held, each.lent, 0); });
  }
  output_.hops[query.to].emplace_back(std::move(found));
}

void ShardCore::pass(std::uint64_t ticket) {
  if (ticket == 0) return;
  const auto announced = announced_.find(ticket);
  if (announced == announced_.end()) return front_->subscriptions().on_fences_passed(ticket);
  output_.hops[announced->second.to].emplace_back(word_of(std::move(announced->second.then)));
  announced_.erase(announced);
}

void ShardCore::set_cluster(ClusterView view) {
  beat().hurry();  // Leadership relies on the hops of a view being sent with its turn.
  fleet().flush();
  view.is_late = is_late_ || settings_.rules.is_incomplete;
  view.leader_changes = settings_.cluster.leader_changes;
  view.leader_changes.resize(view.leaders.size());
  for (LaneId lane = 0; lane < view.leaders.size(); ++lane) {
    if (view.leaders[lane] != settings_.leader_of(lane)) ++view.leader_changes[lane];
  }
  const ClusterView before = std::exchange(settings_.cluster, std::move(view));
  before.each_node([&](MemberNumber node) {
    if (settings_.cluster.reaches(node)) return;
    output_.hops.lose(node);  // Of this turn: what was said to it before them is lost.
    std::erase_if(walks_, [&](const Walk& walk) { return member_of(walk.asker) == node; });
    publisher_->lose(node, live_);
    for (const std::uint64_t ticket : fences_.lose(node)) pass(ticket);
    lanes_.lose(node);
    watch_.lose(node);
  });
  settings_.cluster.each_node([&](MemberNumber node) {
    if (!before.reaches(node)) lanes_.find(node, before);
  });
  publisher_->report_missed();
  publisher_->follow_leaders(before, live_);
  lanes_.leaders_changed(before, live_);
  front_->leaders_changed(before);
  let_in();
}

std::uint32_t ShardCore::tenure(LaneId lane) const {
  const ClusterView& view = settings_.cluster;
  const bool may_be_deposed = view.is_replicated && (is_late_ || !view.holds_leases);
  if (may_be_deposed || settings_.leader_of(lane) != settings_.place()) return 0;
  if (view.is_replicated && devices_->fleet.presence().awaits_connections(lane)) return 0;
  return 1 + (lane < view.leader_changes.size() ? view.leader_changes[lane] : 0);
}

void ShardCore::reopen(const std::vector<LaneId>& lanes) {
  lanes_.handover().reopen(lanes, live_);
  let_in();
}

void ShardCore::let_in() {
  for (Hop& hop : lanes_.handover().take_waiting()) dispatch(hop);
}

void ShardCore::on_far_hop(Hop& hop, MemberNumber sender) {
  // It gets no answer: its sender loses the lane, or sends it again on a new link.
  if (is_from_deposed_leader(hop, sender, settings_.cluster)) return;
  if (front_->resumption().is_stale_answer(hop, sender)) return;
  if (is_for_shard(hop, settings_)) return dispatch(hop);
  if (!settings_.cluster.is_replicated) ++counters_.misdirected;
  lanes_.handover().refuse(hop);
}

struct ShardCore::To {
  ShardCore& shard;
  void operator()(hop::PublishTo& h) const { shard.on(h); }
  void operator()(const hop::PublishLive& h) const { unpack_live(h.packed, shard.live_); }
  void operator()(hop::Committed& h) const { shard.publisher_->on(h, shard.live_); }
  void operator()(hop::Refused& h) const { shard.publisher_->on(h, shard.live_); }
  void operator()(hop::Forward& h) const { shard.on(h); }
  void operator()(hop::Enqueue& h) const { shard.on(h); }
  void operator()(hop::RetainedStore& h) const { shard.lanes_.on(h); }
  void operator()(hop::RetainedStored& h) const { shard.lanes_.on(h); }
  void operator()(hop::RetainedFound& h) const { shard.on(h); }
  void operator()(hop::RetainedRest& h) const { shard.front_->outbound().on(h); }
  void operator()(hop::Attached& h) const { shard.front_->handshake().on(h); }
  void operator()(hop::Evict& h) const { shard.front_->disconnector().on(h); }
  void operator()(hop::Subscribed& h) const { shard.front_->subscriptions().on(h); }
  void operator()(hop::Unsubscribed& h) const { shard.front_->subscriptions().on(h); }
  void operator()(hop::QueueDeliver& h) const { shard.front_->outbound().on(h); }
  void operator()(hop::QueueRelease& h) const { shard.front_->outbound().on(h); }
  void operator()(hop::Received& h) const { shard.front_->inbound().on(h); }
  void operator()(hop::Completed& h) const { shard.front_->inbound().on(h); }
  void operator()(hop::CommandDeliver& h) const { shard.front_->outbound().on(h); }
  void operator()(hop::CommandCopy& h) const { shard.front_->gateways().on(h); }
  void operator()(hop::GatewayDropped& h) const { shard.front_->gateways().on(h); }
  void operator()(hop::GatewayAttach& h) const { shard.lanes_.parts().gateways.on(h); }
  void operator()(hop::GatewayDetach& h) const { shard.lanes_.parts().gateways.on(h); }
  void operator()(hop::CommandRequest& h) const { shard.lanes_.parts().copies.on(h); }
  void operator()(hop::UnreadableReply& h) const { shard.lanes_.commands().on(h); }
  void operator()(hop::ReplyPath& h) const { shard.lanes_.commands().unheard().on(h); }
  void operator()(hop::Traffic& h) const { shard.fleet().traffic().on(h); }
  void operator()(hop::RecipientReady& h) const { shard.devices_->mappings.on(h); }
  void operator()(hop::RecipientQuery& h) const { shard.devices_->mappings.on(h); }
  void operator()(hop::RecipientCheck& h) const { shard.front_->mapped_devices().on(h); }
  void operator()(hop::RecipientAnswer& h) const { shard.devices_->mappings.on(h); }
  void operator()(hop::ProgramQuery& h) const { shard.devices_->mappings.presence().on(h); }
  void operator()(hop::ProgramAnswer& h) const { shard.devices_->mappings.presence().on(h); }
  void operator()(hop::MappedCommand& h) const { shard.front_->mapped_devices().on(h); }
  void operator()(hop::Attach& h) const { shard.lanes_.on(h); }
  void operator()(hop::Detach& h) const { shard.lanes_.on(h); }
  void operator()(hop::DetachAgain& h) const { shard.lanes_.on(h); }
  void operator()(hop::Present& h) const { shard.lanes_.on(h); }
  void operator()(hop::Resume& h) const { shard.lanes_.on(h); }
  void operator()(hop::ReleasePending& h) const { shard.front_->resumption().on(h); }
  void operator()(hop::Resumed& h) const { shard.front_->resumption().on(h); }
  void operator()(hop::Subscribe& h) const { shard.lanes_.on(h); }
  void operator()(hop::Unsubscribe& h) const { shard.lanes_.on(h); }
  void operator()(hop::FiltersQuery& h) const { shard.lanes_.on(h); }
  void operator()(hop::FiltersFound& h) const { shard.front_->authorizer().on(h); }
  void operator()(hop::QueueAck& h) const { shard.lanes_.on(h); }
  void operator()(hop::Receive& h) const { shard.lanes_.on(h); }
  void operator()(hop::Release& h) const { shard.lanes_.on(h, shard.live_); }
  void operator()(hop::PublishLater& h) const { shard.lanes_.on(h); }
  void operator()(hop::StreamAppend& h) const { shard.on(h); }
  void operator()(hop::RetainedPut& h) const { shard.lanes_.on(h); }
  void operator()(hop::RetainedQuery& h) const { shard.on(h); }
  void operator()(hop::RetainedCopy& h) const { shard.lanes_.on(h); }
  void operator()(const hop::RetainedWalk& h) const { shard.lanes_.on(h); }
  void operator()(hop::RetainedWalked& h) const { shard.lanes_.on(h); }
  void operator()(hop::RetainedCleared& h) const { shard.lanes_.on(h); }
  void operator()(hop::RetainedHeard& h) const { shard.lanes_.on(h); }
  void operator()(hop::CommandOffer& h) const { shard.lanes_.on(h); }
  void operator()(hop::CommandAcked& h) const { shard.lanes_.on(h); }
  void operator()(hop::CommandReply& h) const { shard.lanes_.on(h); }
  void operator()(hop::OriginForget& h) const { shard.lanes_.on(h); }
  void operator()(hop::OriginsForget& h) const { shard.lanes_.on(h); }
  void operator()(hop::OriginsAsk& h) const { shard.lanes_.on(h); }
  void operator()(const hop::RouteFence& h) const { shard.lanes_.on(h); }
  void operator()(hop::FencePassed& h) const { shard.pass(shard.fences_.passed(h)); }
  void operator()(hop::RoutesAdded& h) const { shard.on(h); }
  void operator()(hop::GroupMember& h) const { shard.lanes_.on(h); }
  void operator()(hop::GroupAnswer& h) const { shard.lanes_.on(h); }
  void operator()(hop::GroupLend& h) const { shard.front_->outbound().on(h); }
  void operator()(hop::GroupJoined& h) const { shard.front_->subscriptions().on(h); }
  void operator()(hop::LentQuery& h) const { shard.on(h); }
  void operator()(hop::LentFound& h) const { shard.lanes_.groups().on(h); }
  void operator()(hop::GroupTaken& h) const {
    if (h.session != 0) {
      shard.lanes_.on(h);
    } else {
      shard.front_->outbound().on(h);
    }
  }
};

void ShardCore::dispatch(Hop& hop) {
  if (!lanes_.handover().keeps(hop)) std::visit(To{*this}, hop);
}

}  // namespace naru::broker
