#include "broker/session/leader/lane_handover.hpp"

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/leader/rollback_holds.hpp"
#include "broker/session/peer/far_hops.hpp"

namespace naru::broker {

using namespace storage;  // NOLINT: the records are the vocabulary of this file.

namespace {

std::vector<RouteChange> changes_of(const LoadedLane& lane, bool add) {
  std::vector<RouteChange> changes;
  for (const auto& [filter, route] : lane.routes) changes.push_back({add, filter, route});
  return changes;
}

}  // namespace

// ---- going -------------------------------------------------------------------------------------

void LaneHandover::close(const std::vector<LaneId>& lanes) {
  context_.notify(&DeviceEvents::flush);
  for (const LaneId id : lanes) {
    if (context_.lanes[id]) context_.closed.set(id);
  }
}

// What it does by itself comes to an end, since nothing new reaches it.
bool LaneHandover::is_quiet(LaneState& lane) {
  const auto is_of_lane = [&](const Record& record) { return record.head.lane == lane.lane(); };
  if (context_.units.failing() || context_.units.newest_with(is_of_lane) != nullptr) return false;
  if (parts_.outboxes.has_put_off(lane.lane())) return false;
  for (const auto& [id, outbox] : lane.outboxes()) {
    if (outbox.publishing || outbox.published || outbox.releasing) return false;
  }
  for (const auto& [client_id, client] : lane.clients()) {
    if (parts_.clients.is_busy(client_id)) return false;
    const Session* const session = client.session.get();
    const bool is_at_work =
        session != nullptr && (session->fetching || session->dirty ||
                               session->cursors_in_flight != 0 || session->filters_in_flight);
    if (is_at_work) return false;
  }
  return true;
}

bool LaneHandover::seal(const std::vector<LaneId>& lanes) {
  // What is only in memory goes along, too.
  const auto is_saved = [&](LaneState& lane) {
    const bool saves = parts_.queues.save_sent(lane);
    return !parts_.outboxes.save_received(lane) && !saves;
  };
  const auto is_done = [&](LaneId id) {
    return !context_.lanes[id] || (is_quiet(context_.led(id)) && is_saved(context_.led(id)));
  };
  if (!std::ranges::all_of(lanes, is_done)) return false;
  for (const LaneId id : lanes) {
    if (context_.lanes[id]) context_.led(id).log().close(true);
  }
  return true;
}

void LaneHandover::reopen(const std::vector<LaneId>& lanes, LiveSink& live) {
  for (const LaneId id : lanes) {
    if (!context_.lanes[id]) continue;
    context_.closed.reset(id);
    context_.led(id).log().close(false);
    if (auto lane = prepared_.extract(id)) adopt(std::move(lane.mapped()), live);
    parts_.commands.reopen(context_.led(id));
  }
  parts_.groups.reopened();
}

// Keeps a member's announcement from a shard that already knows that this one has inherited the
// lane.
bool LaneHandover::is_ahead_of_view(Hop& hop) {
  const auto* const member = std::get_if<hop::GroupMember>(&hop);
  if (member == nullptr || context_.settings.leader_of(lane_of_group(member->group)) != nowhere) {
    return false;
  }
  waiting_.push_back(std::move(hop));
  return true;
}

// Another shard has the view in which this one leads a lane. An Enqueue can name several lanes, so
// later ones wait behind it.
bool LaneHandover::waits_for_view(Hop& hop) {
  const auto* const enqueue = std::get_if<hop::Enqueue>(&hop);
  if (enqueue == nullptr || prepared_.empty()) return false;
  const auto is_prepared = [&](const auto& each) { return prepared_.contains(each.lane); };
  if (waiting_.empty() && std::ranges::none_of(enqueue->lanes, is_prepared)) return false;
  waiting_.push_back(std::move(hop));
  return true;
}

bool LaneHandover::turns_away(Hop& hop) {
  if (std::holds_alternative<hop::PublishLive>(hop)) return false;  // For connections alone.
  if (!is_for_shard(hop, context_.settings)) {
    std::bitset<cluster::lane_count> coming;
    for (const auto& [id, lane] : prepared_) coming.set(id);
    if (is_for_shard(hop, context_.settings, coming)) {
      waiting_.push_back(std::move(hop));  // Another shard has heard of that before this one.
      return true;
    }
    // What is found for a session comes by its front, which hands it on to the lane.
    if (std::holds_alternative<hop::RetainedFound>(hop)) return false;
    refuse(hop);  // Said before its sender knew.
    return true;
  }
  const bool waits = context_.closed.any() && is_for_lane(hop, context_.settings, context_.closed);
  if (waits) waiting_.push_back(std::move(hop));
  return waits;
}

// Who waited to come in there has been turned away meanwhile, and says anew who is there.
void LaneHandover::lose(MemberNumber node) {
  std::erase_if(waiting_, [&](const Hop& hop) {
    const auto* const attach = std::get_if<hop::Attach>(&hop);
    const auto* const present = std::get_if<hop::Present>(&hop);
    const auto* const resume = std::get_if<hop::Resume>(&hop);
    const auto* const gateway = std::get_if<hop::GatewayAttach>(&hop);
    const ConnectionId connection = gateway   ? gateway->connection
                                    : attach  ? attach->connection
                                    : present ? present->as.connection
                                    : resume  ? resume->as.connection
                                              : 0;
    return connection != 0 && member_of(place_of(connection)) == node;
  });
}

// A group lends to a session whose lane has gone.
void LaneHandover::refuse_lent(const hop::PublishTo& publish) {
  const GroupPlace place = place_of(publish.message.message->view().origin);
  if (place.lane >= cluster::lane_count) return;
  for (const Delivery& each : publish.deliveries) {
    if ((each.options & lent_flag) == 0) continue;
    parts_.groups.answer(answer_of(place, AnswerKind::absent, each.place, each.owner));
  }
}

void LaneHandover::refuse(const Hop& hop) {
  if (const auto* const goodbye = std::get_if<hop::Detach>(&hop)) {  // Else its will would go out.
    context_.to_leader_of(cluster::lane_of(goodbye->client_id), *goodbye);
  }
  if (const auto* const answer = std::get_if<hop::GroupAnswer>(&hop)) {  // Else its group waits.
    const LaneId lane = answer->place.lane;
    if (lane < cluster::lane_count) context_.to_leader_of(lane, *answer);
  }
  if (const auto* const publish = std::get_if<hop::PublishTo>(&hop)) refuse_lent(*publish);
  if (context_.settings.cluster.is_replicated) return;  // The sender's relay finds the next leader.
  std::visit(
      [&](const auto& word) {
        if constexpr (requires { word.reply.publisher; }) context_.units.refuse(word.reply);
      },
      hop);
}

void LaneHandover::release_journal(const LaneState& lane) {
  std::vector<HorizonChange>& horizon = context_.output.horizon;
  for (const auto& [client_id, client] : lane.clients()) {
    if (!client.session) continue;
    horizon.push_back(
        {HorizonChange::Kind::session_ended, lane.lane(), client.session->number, 0, {}});
  }
  for (const auto& [id, outbox] : lane.outboxes()) {
    horizon.push_back({HorizonChange::Kind::outbox_closed, lane.lane(), id, 0, outbox.origin});
  }
  for (const Seen& each : lane.seen()) {
    horizon.push_back({HorizonChange::Kind::origin_closed, lane.lane(), 0, 0, each.origin});
  }
}

// Its rows stay on the disk until the edge erases them.
void LaneHandover::forget(LaneId id) {
  discard({id});
  LaneState& lane = context_.led(id);
  for (const auto& [client_id, client] : lane.clients()) {
    if (!client.session || context_.units.is_replicated()) continue;  // A replica keeps its routes.
    for (const FilterView row : client.session->filters) {
      if (mqtt::is_shared(row.filter)) continue;
      routes_.abandon(row.filter,
                      {client.session->number, row.subscription_id, id, Route::Kind::session, 0});
    }
  }
  routes_.forget(id);
  release_journal(lane);
  context_.leading.step_down(id);
  context_.units.replicated().abandon(id);
  context_.closed.reset(id);
  context_.begin_lane(id);
}

// ---- coming ------------------------------------------------------------------------------------

void LaneHandover::set_terms(std::vector<std::uint32_t> terms) {
  context_.terms = std::move(terms);
  context_.each_lane([&](LaneState& lane) {
    if (lane.log().reserved() == 0) lane.log() = context_.new_log(lane.lane());
  });
}

void LaneHandover::prepare(LoadedLane lane) {
  const LaneId id = lane.state->lane();
  if (!context_.lanes[id]) return;
  if (context_.closed.test(id)) routes_.change(changes_of(lane, true));
  prepared_.insert_or_assign(id, std::move(lane));
}

void LaneHandover::discard(const std::vector<LaneId>& lanes) {
  for (const LaneId id : lanes) {
    const auto lane = prepared_.extract(id);
    if (!lane) continue;
    release_journal(*lane.mapped().state);
    if (context_.closed.test(id)) routes_.change(changes_of(lane.mapped(), false));
  }
}

std::uint64_t LaneHandover::oldest_journal_number() const {
  std::uint64_t oldest = 0;
  for (const auto& [id, lane] : prepared_) {
    oldest = older_entry(oldest, lane.state->oldest_journal_number());
  }
  return oldest;
}

void LaneHandover::adopt(LoadedLane loaded, LiveSink& live) {
  const LaneId id = loaded.state->lane();
  const bool is_replicated = loaded.term != 0;
  loaded.state->log() = is_replicated ? cluster::LaneLog{loaded.term, 0} : context_.new_log(id);
  context_.lanes[id] = std::move(loaded.state);
  routes_.change(changes_of(loaded, true));
  for (const Arrived& each : loaded.arrived) {
    each.stream.empty() ? parts_.queues.load(each) : parts_.streams.load(each);
  }
  // The gaps are the term's first records. If they are not committed, the next leader adds them.
  if (loaded.is_rolled_back) {
    skip_lost_offsets(context_.led(id), std::max(context_.wall, loaded.lost_at));
  } else if (loaded.lost_at != 0 && !context_.led(id).has_skipped_loss(loaded.lost_at)) {
    skip_lost_offsets(context_.led(id), loaded.lost_at);
  }
  begin(context_.led(id), live, !is_replicated);
}

void LaneHandover::begin(LaneState& lane, LiveSink& live, bool sent) {
  // The node that inherited it may have stopped before the gaps were committed.
  const bool has_offsets = std::ranges::any_of(
      lane.streams(), [](const auto& stream) { return stream.second.end() > 1; });
  if (context_.settings.cluster.inherited.test(lane.lane()) && !has_offsets)
    skip_lost_offsets(lane);
  for (const auto& [client_id, client] : lane.clients()) {
    parts_.clients.restart(lane, client_id, client, sent);
    if (client.session) parts_.groups.restart(lane, *client.session);
  }
  parts_.outboxes.restart(lane, live);
  parts_.streams.paces().restart(lane);
  for (const Seen& seen : lane.seen()) parts_.origins.take_up(seen, lane.lane());
  parts_.commands.restart(lane);
  context_.notify(&DeviceEvents::on_lane_begun, lane);
}

void LaneHandover::skip_lost_offsets(LaneState& lane, WallMillis lost_at) {
  UnitDraft unit{context_.units};
  // A lane without a time of loss is empty.
  for (Body& hold : lost_at != 0 ? hold_after_rollback(lane, lost_at) : std::vector<Body>{}) {
    if (const auto name = device_row_name(hold)) {
      parts_.rows.put(lane, *name, std::get<DevicePut>(hold).value, unit);
    } else {
      unit.add(lane, std::move(hold));
    }
  }
  for (ConsumerPut& gaps : lane.skip_lost_offsets(std::max(context_.wall, lost_at)))
    unit.add(lane, std::move(gaps));
  unit.submit(true);
}

void LaneHandover::follow(const ClusterView& before, LiveSink& live) {
  const ClusterView& now = context_.settings.cluster;
  bool is_gone = false;
  for (LaneId id = 0; id < cluster::lane_count; ++id) {
    if (!context_.lanes[id]) continue;
    const bool was_here = before.home_of(id) == before.member;
    const bool is_here = now.home_of(id) == now.member;
    if (was_here && !is_here) {
      forget(id);
      is_gone = true;
    } else if (is_here && !was_here) {
      auto lane = prepared_.extract(id);
      context_.begin_lane(id);
      if (lane) {
        adopt(std::move(lane.mapped()), live);
      } else {
        skip_lost_offsets(context_.led(id));  // It came without its log.
      }
    }
  }
  has_given_ = has_given_ || is_gone;
}

}  // namespace naru::broker
