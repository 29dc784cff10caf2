// broker/session/publish/publisher_replicated.cpp
//
// How Publisher reaches replicated lanes: always through the relay, also when this shard leads
// them.
#include <algorithm>

#include "broker/session/publish/publish_spool.hpp"
#include "broker/session/publish/publisher.hpp"

namespace naru::broker {
namespace {

constexpr std::uint8_t server_busy_code = 0x89;
constexpr BytesView outcome_unknown =
    "a lane has lost its majority; unacknowledged publishes may or may not be stored";

// On its way through links, logs and the store, a payload is in a node's memory about 16 times.
// Below format version 3, every lane has copies of its own.
bool fits_in_memory(const ShardSettings& settings, std::uint64_t bytes, std::size_t lanes) {
  constexpr std::uint64_t copies = 16, copies_in_lane = 4, always_fits = 2u << 20;
  const std::uint64_t limit = settings.limits.node_memory;
  if (limit == 0) return true;
  if (!settings.cluster.is_above_base_format() && bytes * lanes * copies_in_lane > limit)
    return false;
  return bytes <= always_fits || bytes * copies <= limit;
}

}  // namespace

// Every replica announces its lanes' filters, so one lane can match several times.
void Publisher::take_replicated_lanes() {
  std::vector<LaneId>& lanes = remote_.replicated;
  std::erase_if(matches_.routes, [&](const Route& route) {
    const bool is_in_lane = route.kind == Route::Kind::session || route.kind == Route::Kind::lane;
    if (is_in_lane) lanes.push_back(route.place);
    return is_in_lane;
  });
  std::ranges::sort(lanes);
  lanes.erase(std::unique(lanes.begin(), lanes.end()), lanes.end());
}

// No part of a refused message may go out, or each of its retries would repeat that part.
bool Publisher::refuse_if_too_large(const storage::MessageView& view, Attempt attempt) {
  if (view.qos == 0 || repeat_of(attempt) == Repeat::owed ||
      fits_in_memory(settings_, view.payload.size(), remote_.replicated.size()))
    return false;
  matches_.routes.clear();
  command_reply_.reset();
  appended_ = nullptr;
  remote_.replicated.clear();
  remote_.away = true;
  return true;
}

// A message of an outbox is on disk already, so it waits however long it takes.
bool Publisher::waits_for_lane(LaneId lane, Repeat repeat, Open& open) {
  const bool waits = repeat == Repeat::owed || relay_.accepts(lane);
  waits ? void(++open.parts) : void(remote_.away = true);
  return waits;
}

void Publisher::relay_to_queues(const storage::MessageRef& kept, const Route& from, Attempt attempt,
                                const ReplyTo& reply, Open& open) {
  hop::Enqueue enqueue{Carried{kept}, from.kind, goes_live(attempt), repeat_of(attempt), {}, reply};
  const bool is_acknowledged = kept->view().qos != 0;
  if (!is_acknowledged) enqueue.reply.number = 0;
  std::erase_if(remote_.replicated, [&](LaneId lane) {
    if (is_acknowledged) return !waits_for_lane(lane, enqueue.repeat, open);
    const bool is_slow = settings_.cluster.is_slow(settings_.cluster.home_of(lane));
    if (is_slow) ++counters_.dropped_node_slow;
    return is_slow;
  });
  relay_.send(enqueue, remote_.replicated);
  remote_.replicated.clear();
}

void Publisher::relay_spooled(const SpooledHop& hop, std::uint64_t number, Open& open) {
  const std::vector<LaneId> lanes = lanes_of(hop);
  open.parts = static_cast<std::uint32_t>(lanes.size());
  const auto relay = [&]<class Kind>(Kind copy) {
    open.publisher = copy.reply.publisher;
    copy.reply = {settings_.place(), number, open.publisher, 0};
    if constexpr (std::is_same_v<Kind, hop::Forward>) {
      relay_.send({copy.message, copy.from_kind, false, copy.repeat, {}, copy.reply}, lanes);
    } else {
      relay_.send(lanes.front(), std::move(copy));
    }
  };
  std::visit(relay, hop);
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
  routes_.match(view.topic, matches_);
  std::erase_if(matches_.routes, [&](const Route& route) {
    return route.kind != Route::Kind::session || part_of_lane[route.place] == 0;
  });
  const PublisherId& publisher = enqueue.reply.publisher;
  const Route from{publisher.owner, 0, publisher.place, enqueue.from_kind, 0};
  const bool is_owed = enqueue.repeat == Repeat::owed;
  const Attempt attempt = enqueue.live ? (is_owed ? Attempt::first : Attempt::only)
                                       : (is_owed ? Attempt::repeat : Attempt::in_doubt);
  sort_out(view, kept, from, attempt, live);
  for (Delivery& delivery : targets_[settings_.shard]) {
    parts[part_of_lane[delivery.place] - 1u].deliveries.push_back(std::move(delivery));
  }
  targets_[settings_.shard].clear();
  durable_[settings_.shard] = false;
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
    if (is_new) scope->second = undelivered_.once.is_first(origin, scope->first);
    return !scope->second;
  });
}

void Publisher::follow_leaders(const ClusterView& before, LiveSink& live) {
  if (!settings_.cluster.is_replicated) return;
  // The next leader of an outbox's lane publishes it again. This attempt must not outlast that one.
  bool has_orphans = false;
  for (Open& open : open_) {
    if (open.parts == 0 || open.waiter.kind != Waiter::Kind::outbox) continue;
    const auto lane = static_cast<LaneId>(open.waiter.place);
    if (before.home_of(lane) == settings_.cluster.home_of(lane)) continue;
    open.waiter = {};
    open.is_orphaned = has_orphans = true;
  }
  if (has_orphans) {
    const auto is_orphaned = [&](LaneId, std::uint64_t open) {
      return find_open(open)->is_orphaned;
    };
    for (const std::uint64_t open : relay_.drop(is_orphaned)) settle(*find_open(open), live);
  }
  const std::vector<std::uint64_t> doomed = relay_.drop_doomed();
  relay_.follow_leaders();
  for (const std::uint64_t number : doomed) {
    output_.hops[settings_.place()].emplace_back(hop::Refused{number});
  }
}

void Publisher::fail_unavailable(StoreMillis now) {
  if (!relay_.on_time(now)) return;
  const auto gives_up = [&](LaneId lane, std::uint64_t open) {
    const Waiter::Kind kind = find_open(open)->waiter.kind;
    const bool is_on_disk = kind == Waiter::Kind::outbox || kind == Waiter::Kind::spool;
    return relay_.is_unavailable(lane) && !is_on_disk;
  };
  for (const std::uint64_t number : relay_.drop(gives_up)) {
    Open& open = *find_open(number);
    open.refused = true;
    miss(open);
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
