// broker/session/publish/replicated_router.cpp
#include "broker/session/publish/replicated_router.hpp"

#include <algorithm>
#include <utility>

#include "broker/session/publish/publish_plan.hpp"
#include "broker/session/publish/publish_spool.hpp"

namespace naru::broker {
namespace {

constexpr std::uint8_t server_busy_code = 0x89;
constexpr BytesView outcome_unknown =
    "a lane has lost its majority; unacknowledged publishes may or may not be stored";

// On its way through links, logs and the store, a payload is in a node's memory about 16 times.
bool fits_in_memory(const ShardSettings& settings, std::uint64_t bytes) {
  constexpr std::uint64_t copies = 16, always_fits = 2u << 20;
  const std::uint64_t limit = settings.limits.node_memory;
  return limit == 0 || bytes <= always_fits || bytes * copies <= limit;
}

}  // namespace

// Every replica announces its lanes' filters, so one lane can match several times.
bool ReplicatedRouter::take_lanes(PublishPlan& plan) {
  const storage::MessageView& view = *plan.view;
  std::erase_if(plan.matches.routes, [&plan](const Route& route) {
    const bool is_in_lane = route.kind == Route::Kind::session || route.kind == Route::Kind::lane;
    if (is_in_lane) plan.relayed.push_back(route.place);
    return is_in_lane;
  });
  if (plan.relayed.empty()) return true;
  sort_unique(plan.relayed);
  const bool can_be_refused = view.qos != 0 && repeat_of(plan.attempt) != Repeat::owed;
  if (can_be_refused && !fits_in_memory(settings_, view.payload.size())) return false;
  plan.has_queues = true;
  return true;
}

// A message of an outbox is on disk already, so it waits however long it takes.
bool ReplicatedRouter::add_part(LaneId lane, Repeat repeat, OpenPublish& open) {
  if (repeat != Repeat::owed && !relay_.accepts(lane)) return false;
  ++open.parts;
  return true;
}

bool ReplicatedRouter::send(LaneId lane, LaneHop&& hop, Repeat repeat, bool /*may_spool*/,
                            OpenPublish& open) {
  if (!add_part(lane, repeat, open)) return false;
  relay_.send(lane, std::move(hop));
  return true;
}

void ReplicatedRouter::send_to_queues(PublishPlan& plan, const storage::MessageRef& kept,
                                      const ReplyTo& reply, OpenPublish& open) {
  const Repeat repeat = repeat_of(plan.attempt);
  hop::Enqueue enqueue{Carried{kept}, plan.from->kind, goes_live(plan.attempt), repeat, {}, reply};
  const bool is_acknowledged = kept->view().qos != 0;
  if (!is_acknowledged) enqueue.reply.number = 0;
  std::erase_if(plan.relayed, [&](LaneId lane) {
    if (is_acknowledged) {
      const bool is_unavailable = !add_part(lane, enqueue.repeat, open);
      if (is_unavailable) plan.is_refused = true;
      return is_unavailable;
    }
    const bool is_slow = settings_.cluster.is_slow(settings_.cluster.home_of(lane));
    if (is_slow) ++counters_.dropped_node_slow;
    return is_slow;
  });
  relay_.send(enqueue, plan.relayed);
}

void ReplicatedRouter::send_spooled(const SpooledHop& hop, std::uint64_t number,
                                    OpenPublish& open) {
  const std::vector<LaneId> lanes = lanes_of(hop);
  open.parts = static_cast<std::uint32_t>(lanes.size());
  const auto relay = [&]<class Kind>(Kind copy) {
    open.publisher = {settings_.place(), PublisherId::spool_owner};
    copy.reply = {settings_.place(), number, open.publisher, 0};
    if constexpr (std::is_same_v<Kind, hop::Forward>) {
      relay_.send({copy.message, copy.from_kind, false, copy.repeat, {}, copy.reply}, lanes);
    } else {
      relay_.send(lanes.front(), std::move(copy));
    }
  };
  std::visit(relay, hop);
}

OpenPublish* ReplicatedRouter::on(const hop::Committed& committed) {
  if (!LaneRelay::is_its_number(committed.number)) return LaneRouter::on(committed);
  if (committed.failure != 0 && committed.publisher.owner != 0) {
    for (const std::uint64_t later : relay_.doom_later(committed.number, committed.publisher))
      open_.miss(*open_.find(later));
  }
  if (OpenPublish* const open = open_.find(relay_.take_first_half(committed.number))) {
    ++open->parts;  // This answer settles one part, and the other half is still open.
    return open;
  }
  return open_.find(relay_.take_answer(committed.number));
}

OpenPublish* ReplicatedRouter::on(const hop::Refused& refused) {
  if (!LaneRelay::is_its_number(refused.number)) return LaneRouter::on(refused);
  return open_.find(relay_.take_answer(refused.number));
}

void ReplicatedRouter::follow_leaders(const ClusterView& before, LiveSink& live) {
  // The next leader of an outbox's lane publishes it again. This attempt must not outlast that one.
  bool has_orphans = false;
  for (OpenPublish& open : open_.all()) {
    if (open.parts == 0 || open.waiter.kind != Waiter::Kind::outbox) continue;
    const auto lane = static_cast<LaneId>(open.waiter.place);
    if (before.home_of(lane) == settings_.cluster.home_of(lane)) continue;
    open.waiter = {};
    open.is_orphaned = has_orphans = true;
  }
  if (has_orphans) {
    const auto is_orphaned = [&](LaneId, std::uint64_t open) {
      return open_.find(open)->is_orphaned;
    };
    for (const std::uint64_t open : relay_.drop(is_orphaned)) open_.settle(*open_.find(open), live);
  }
  const std::vector<std::uint64_t> doomed = relay_.drop_doomed();
  relay_.follow_leaders();
  for (const std::uint64_t number : doomed) {
    output_.hops[settings_.place()].emplace_back(hop::Refused{number});
  }
}

void ReplicatedRouter::on_time(StoreMillis now) {
  if (!relay_.on_time(now)) return;
  const auto gives_up = [&](LaneId lane, std::uint64_t open) {
    const Waiter::Kind kind = open_.find(open)->waiter.kind;
    const bool is_on_disk = kind == Waiter::Kind::outbox || kind == Waiter::Kind::spool;
    return relay_.is_unavailable(lane) && !is_on_disk;
  };
  for (const std::uint64_t number : relay_.drop(gives_up)) {
    OpenPublish& open = *open_.find(number);
    open.refused = true;
    open_.miss(open);
    // The last leader may have committed it, so a negative acknowledgement could be false.
    const Waiter::Kind kind = open.waiter.kind;
    if (kind == Waiter::Kind::connection || kind == Waiter::Kind::completion) {
      const ConnectionId connection = std::exchange(open.waiter, {}).owner;
      output_.hops[place_of(connection)].emplace_back(
          hop::Evict{connection, server_busy_code, Bytes{outcome_unknown}});
    }
    // Settled after the eviction, so that the client's later publishes fail until then.
    output_.hops[settings_.place()].emplace_back(hop::Refused{number});
  }
}

}  // namespace naru::broker
