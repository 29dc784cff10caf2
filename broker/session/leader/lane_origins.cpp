#include "broker/session/leader/lane_origins.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

using storage::Origin, storage::OriginForgotten;

namespace {
constexpr std::size_t asked_at_once = 1'000;
}  // namespace

void LaneOrigins::take_up(const Seen& step, LaneId lane) {
  Taken& taken = taken_[step.origin];
  taken.owed_by = step.owed_by;
  taken.in.push_back(lane);
}

void LaneOrigins::note(const storage::MessageView& view, LaneId lane) {
  take_up({view.origin, {}, {}, 0, cluster::lane_of(view.sender)}, lane);
  if (context_.settings.cluster.member == 0) return;  // Its outbox is here, and keeps it.
  context_.output.horizon.push_back({HorizonChange::Kind::origin_opened, lane, 0, 0, view.origin});
}

void LaneOrigins::forget(const std::vector<OriginForgotten>& origins) {
  UnitDraft unit{context_.units};
  for (const OriginForgotten& each : origins) {
    const auto known = taken_.find(origin_of(each));
    if (known == taken_.end()) continue;
    const auto is_closed = [&](LaneId lane) { return context_.closed.test(lane); };
    if (std::ranges::any_of(known->second.in, is_closed)) {
      failed_.push_back(each);
      continue;
    }
    const auto taken = taken_.extract(known);
    for (const LaneId id : taken.mapped().in) {
      unit.add(context_.led(id), each);
      context_.output.horizon.push_back(
          {HorizonChange::Kind::origin_closed, id, 0, 0, taken.key()});
    }
  }
  unit.submit(false);
}

void LaneOrigins::failed(const OriginForgotten& origin, LaneId lane) {
  taken_[origin_of(origin)].in.push_back(lane);
  failed_.push_back(origin);
}

void LaneOrigins::purge(LaneId lane) {
  for (auto& [origin, taken] : taken_) std::erase(taken.in, lane);
  std::erase_if(taken_, [](const auto& each) { return each.second.in.empty(); });
}

void LaneOrigins::retry() { forget(std::exchange(failed_, {})); }

// ---- with other nodes --------------------------------------------------------------------------

void LaneOrigins::leaders_changed(const ClusterView& before) {
  std::map<LaneId, std::vector<OriginForgotten>> asked;
  const auto ask = [&](LaneId lane, std::vector<OriginForgotten>& origins) {
    context_.to_leader_of(
        lane, hop::OriginsAsk{context_.settings.place(), lane, std::exchange(origins, {})});
  };
  const auto has_come = [&](LaneId lane) { return before.home_of(lane) != before.member; };
  for (const auto& [origin, taken] : taken_) {
    const Place leader = context_.settings.leader_of(taken.owed_by);
    const bool is_new = before.leaders.empty() || before.leaders[taken.owed_by] != leader ||
                        std::ranges::any_of(taken.in, has_come);
    if (!is_new || leader == nowhere) continue;
    std::vector<OriginForgotten>& origins = asked[taken.owed_by];
    origins.push_back({origin.node, origin.incarnation, origin.shard, origin.number});
    if (origins.size() == asked_at_once) ask(taken.owed_by, origins);
  }
  for (auto& [lane, origins] : asked) {
    if (!origins.empty()) ask(lane, origins);
  }
}

// Whatever it owes has an outbox, from before it is published until every part of it is on disk.
void LaneOrigins::on(const hop::OriginsAsk& ask) {
  std::set<Origin, OriginLess> owed;
  for (const auto& [id, outbox] : context_.led(ask.lane).outboxes()) owed.insert(outbox.origin);
  hop::OriginsForget answer;
  for (const OriginForgotten& each : ask.origins) {
    if (!owed.contains(origin_of(each))) answer.origins.push_back(each);
  }
  if (!answer.origins.empty()) context_.output.hops[ask.to].emplace_back(std::move(answer));
}

}  // namespace naru::broker
