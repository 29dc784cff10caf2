// LaneGroups' part that lives with nodes and lanes that come and go.
//
// With a link goes what it carried: what was lent, and what became of it. So whoever leads groups
// asks, when a node can be reached again and when lanes have moved, what members have of them:
//
//   LentQuery --(what is on its way to the disk there has come to it)--> LentFound
//
// What a member was lent before the question, and does not have, is another member's.

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/state/publisher_affinity.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

constexpr StoreMillis members_wait = 60'000;  // Longer than a view takes to get everywhere.
constexpr StoreMillis members_collection_max = 5'000;
constexpr std::uint64_t any_question = ~std::uint64_t{0};

bool is_unknown(const Group::Holder& holder) { return holder.kind == Route::Kind::rule; }

bool is_twice(const Session& session, std::uint64_t number) {
  return session.queue.is_open(number) && (session.queue.at(number).options & 3) == 2;
}

}  // namespace

std::vector<Session*> LaneGroups::tracked_in(LaneState& lane) const {
  std::vector<Session*> sessions;
  for (const SessionNumber number : tracked_[lane.lane()]) {
    if (Session* const session = lane.find_session(number)) sessions.push_back(session);
  }
  return sessions;
}

void LaneGroups::each_group(const std::function<void(LaneState&, Session&)>& visit) {
  context_.each_lane([&](LaneState& lane) {
    if (context_.closed.test(lane.lane())) return;
    for (Session* const session : tracked_in(lane)) {
      if (session->group) visit(lane, *session);
    }
  });
}

// ---- who is gone -------------------------------------------------------------------------------

Place LaneGroups::place_of_holder(const Group::Holder& holder) const {
  const bool is_connection = holder.kind == Route::Kind::connection;
  return is_connection ? holder.place : context_.settings.leader_of(holder.place);
}

bool LaneGroups::can_reach(Place place) const {
  const ClusterView& cluster = context_.settings.cluster;
  return place != nowhere &&
         (member_of(place) == cluster.member || cluster.reaches(member_of(place)));
}

void LaneGroups::lose(MemberNumber node) {
  std::erase_if(asked_, [&](const auto& each) { return member_of(each.first) == node; });
  lose_unreachable();
  if (context_.settings.cluster.is_replicated) wait_for_members();  // It may never return.
}

void LaneGroups::lose_unreachable() {
  lose([&](const Group::Holder& holder) { return !can_reach(place_of_holder(holder)); });
}

void LaneGroups::wait_for_members() { doubts_until_ = context_.store_now + members_wait; }

bool LaneGroups::is_collecting_members() const {
  return !asked_.empty() &&
         context_.store_now + members_wait < doubts_until_ + members_collection_max;
}

void LaneGroups::lose(const IsHolder& is_gone) {
  const auto is_lost = [&](const Group::Holder& each) {
    return !is_unknown(each) && is_gone(each);
  };
  each_group([&](LaneState& lane, Session& session) {
    for (const std::uint64_t number : session.group->held_by(is_lost, any_question)) {
      if (is_twice(session, number)) continue;
      on(answer_of({lane.lane(), session.number, number}, AnswerKind::returned));
    }
    session.group->lose(is_lost);
    if (session.group->empty()) wait_for_members();
  });
}

// ---- who has what ------------------------------------------------------------------------------

void LaneGroups::ask(Place place) {
  hop::LentQuery query{context_.settings.place(), questions_, {}, false};
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    if (context_.settings.leader_of(lane) == query.to) query.lanes.push_back(lane);
  }
  if (query.lanes.empty()) return void(asked_.erase(place));
  asked_[place] = questions_;
  context_.output.hops[place].emplace_back(std::move(query));
}

void LaneGroups::ask_everybody() {
  const ClusterView& cluster = context_.settings.cluster;
  ++questions_;
  for (std::uint16_t shard = 0; shard < context_.settings.shards; ++shard) {
    ask(place_of(cluster.member, shard));
  }
  cluster.each_away([&](Place place) { ask(place); });
}

bool LaneGroups::has_all_members() const {
  return asked_.empty() && !parts_.clients.has_busy_group();
}

bool LaneGroups::find_lent(hop::LentQuery& query, hop::LentFound& found) {
  if (!std::exchange(query.has_waited, true)) {
    UnitDraft after{context_.units};
    after.reply(context_.settings.place(), query, query);
    after.join_all();
    return false;
  }
  context_.each_lane([&](LaneState& lane) {
    if (!context_.decides(lane.lane())) return;
    found.lanes.push_back(lane.lane());
    for (const Session* const tracked : tracked_in(lane)) {
      const Session& session = *tracked;
      const auto add = [&](AnswerKind kind, const GroupPlace& place, std::uint64_t number) {
        if (!std::ranges::binary_search(query.lanes, place.lane)) return;
        found.held.push_back({place, kind, 0, 0, lane.lane(), session.number, number});
      };
      for (const auto& [number, lent] : session.lent) {
        add(lent.is_received ? AnswerKind::received : AnswerKind::held, lent.place, number);
      }
      std::vector<hop::GroupAnswer> returning;  // Nobody else may have it yet.
      session.work->returns.append_to(returning);
      for (const hop::GroupAnswer& each : returning) add(AnswerKind::held, each.place, 0);
    }
  });
  return true;
}

void LaneGroups::on(const hop::LentFound& found) {
  for (const hop::GroupAnswer& each : found.held) {
    const GroupPlace& place = each.place;
    if (!context_.decides(place.lane)) continue;
    Session* const session = context_.led(place.lane).find_session(place.group);
    if (session != nullptr && session->group && session->queue.is_open(place.number) &&
        session->group->may_be_known(place.number)) {
      session->group->hold(place.number, holder_of(each), found.number);
    }
    if (each.kind == AnswerKind::received) on(each);
  }
  const auto speaks_for = [&](const Group::Holder& holder) {
    if (is_unknown(holder) || place_of_holder(holder) != found.by) return false;
    return holder.kind == Route::Kind::connection ||
           std::ranges::binary_search(found.lanes, holder.place);
  };
  each_group([&](LaneState& lane, Session& session) {
    for (const std::uint64_t number : session.group->held_by(speaks_for, found.number)) {
      on(answer_of({lane.lane(), session.number, number}, AnswerKind::returned));
    }
  });
  const auto asked = asked_.find(found.by);
  if (asked == asked_.end() || asked->second != found.number) return;
  // A lane may still be on its way to there.
  bool is_all = true;
  for (LaneId lane = 0; lane < cluster::lane_count; ++lane) {
    const bool is_there = context_.settings.leader_of(lane) == found.by;
    if (is_there && !std::ranges::binary_search(found.lanes, lane)) is_all = false;
  }
  if (!is_all) return void(asked->second = 0);
  asked_.erase(asked);
  settle();
}

// A lane begins, and somebody may have what its group had lent. What lies further behind was not.
void LaneGroups::doubt(LaneState& lane, Session& session) {
  const SessionQueue& queue = session.queue;
  session.group->affinity.reset();
  session.group->may_have_lent(queue.last());
  const std::uint64_t last = std::min(queue.last(), queue.acked_through() + queue_packet_ids);
  for (std::uint64_t number = queue.acked_through() + 1; number <= last; ++number) {
    if (queue.is_open(number)) session.group->hold(number, {}, questions_);
  }
  wait_for_members();
  parts_.queues.touch(lane, session);
}

// Once every reachable shard has answered, requeues the messages that no member holds. QoS 2
// messages wait up to `members_wait` for unreachable nodes.
//
// In a replicated cluster, the lanes' leaders answer for all persistent sessions. Only a clean
// session on a dead node can then hold a message unreported, and a whole backlog does not wait for
// that.
void LaneGroups::settle() {
  if (doubts_until_ == 0) return;
  const ClusterView& cluster = context_.settings.cluster;
  const bool is_late = context_.store_now >= doubts_until_;
  if (!asked_.empty() && !is_late) return;
  const bool is_all = cluster.is_whole || is_late;
  const bool has_failed_over =
      cluster.is_replicated && cluster.knows_all && !cluster.has_leaderless_lane();
  const bool ends_unreachable = cluster.is_whole || (has_failed_over && is_late);
  const auto is_nobody = [&](const Group::Holder& holder) {
    const bool has_ended =
        ends_unreachable && holder.kind == Route::Kind::connection && !can_reach(holder.place);
    return is_unknown(holder) || has_ended;
  };
  each_group([&](LaneState& lane, Session& session) {
    for (const std::uint64_t number : session.group->held_by(is_nobody, any_question)) {
      if (!is_all && !has_failed_over && is_twice(session, number)) continue;
      on(answer_of({lane.lane(), session.number, number}, AnswerKind::returned));
    }
    if (session.group->affinity || (is_all && session.group->has_refusals()))
      parts_.queues.touch(lane, session);
    // A lane without a leader cannot announce its members.
    const bool ends = is_all && session.group->empty() && !cluster.has_leaderless_lane();
    if (ends && !parts_.clients.is_busy(session.client_id)) end(lane, session);
  });
  if (is_all) doubts_until_ = 0;
  if (is_all && cluster.has_leaderless_lane()) wait_for_members();
}

// ---- who comes ---------------------------------------------------------------------------------

void LaneGroups::started() {
  if (doubts_until_ != 0) ask_everybody();
}

void LaneGroups::reopened() {
  lose_unreachable();
  wait_for_members();
  ask_everybody();
}

void LaneGroups::find(MemberNumber node) {
  tell_groups([&](LaneId lane) { return member_of(context_.settings.leader_of(lane)) == node; });
  const auto is_there = [&](const Group::Holder& each) {
    return member_of(place_of_holder(each)) == node;
  };
  each_group([&](LaneState&, Session& session) { session.group->forget(is_there); });
  wait_for_members();
  ++questions_;
  for (std::uint16_t shard = 0; shard < context_.settings.cluster.shards[node]; ++shard) {
    ask(place_of(node, shard));
  }
}

void LaneGroups::tell_groups(const std::function<bool(LaneId)>& is_led_anew) {
  context_.each_lane([&](LaneState& lane) {
    for (Session* const session : tracked_in(lane)) {
      const bool is_member = std::ranges::any_of(session->filters, [&](const FilterView& row) {
        return mqtt::is_shared(row.filter) && is_led_anew(lane_of_group(row.filter));
      });
      if (is_member) tell_all(lane, *session);
    }
  });
}

void LaneGroups::leaders_changed(const ClusterView& before) {
  const ClusterView& now = context_.settings.cluster;
  if (now.is_whole && !before.is_whole) wait_for_members();
  if (before.homes != now.homes) {
    if (now.is_replicated) wait_for_members();
    const auto has_moved = [&](LaneId lane) { return before.home_of(lane) != now.home_of(lane); };
    lose([&](const Group::Holder& holder) {
      return holder.kind == Route::Kind::session && has_moved(holder.place);
    });
    tell_groups(has_moved);
    ask_everybody();
  }
  settle();
}

}  // namespace naru::broker
