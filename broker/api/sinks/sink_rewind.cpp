// broker/api/sinks/sink_rewind.cpp
//
// POST /v1/sinks/NAME/rewind. The node that is asked makes two passes over all lanes: the first
// only counts, and the second stores the rewind. It forwards each pass to the other nodes.
#include <algorithm>
#include <set>

#include <nlohmann/json.hpp>

#include "broker/api/sinks/resend_count.hpp"
#include "broker/api/sinks/sink_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/services/streams/rewind_point.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

struct RewindPass {
  Control* control = nullptr;
  Bytes sink, stream;
  WallMillis to = 0;
  RewindId id = 0;  // 0 only counts.
};

struct RewindTotals {
  std::set<LaneId> lanes;  // That were counted or rewound.
  std::uint64_t records = 0;
  bool is_exact = true;         // Cleared if `records` includes records that were not read.
  std::size_t count_steps = 0;  // Of this node only.
  WallMillis oldest = UINT64_MAX;
  bool is_trimmed = false;  // Set if a lane has deleted the record just before its point.
  RewindId highest_id = 0;

  Json json() const {
    return {{"lanes", lanes},   {"records", records},    {"exact", is_exact},
            {"oldest", oldest}, {"trimmed", is_trimmed}, {"highest_id", highest_id}};
  }

  void add_node(const Json& node) {
    for (const Json& lane : node.at("lanes")) lanes.insert(lane.get<LaneId>());
    records += node.at("records").get<std::uint64_t>();
    is_exact = is_exact && node.value("exact", false);
    oldest = std::min(oldest, node.at("oldest").get<WallMillis>());
    is_trimmed = is_trimmed || node.at("trimmed").get<bool>();
    highest_id = std::max(highest_id, node.at("highest_id").get<RewindId>());
  }

  void add_lane(const SinkLane& lane, const RewindPoint& point, WallMillis to) {
    oldest = std::min(oldest, point.oldest.value_or(oldest));
    const bool has_older = point.offset != lane.first && point.oldest.value_or(to) < to;
    is_trimmed = is_trimmed || (!has_older && lane.gaps.count(1, lane.first) != 0);
    highest_id = std::max(highest_id, lane.rewind);
  }
};

struct RewindLane {
  SinkLane position;
  TimeRuns runs;
};

awaitable<std::vector<RewindLane>> ask_rewind_lanes(const RewindPass* pass, std::uint16_t shard) {
  return ask<std::vector<RewindLane>>(pass->control, shard, [copy = *pass](ShardCore& core) {
    std::vector<RewindLane> lanes;
    for (const SinkLane& each : core.lanes().streams().sink_lanes(copy.stream, copy.sink)) {
      const auto& streams = core.lanes().lane(each.lane).streams();
      const auto stream = streams.find(copy.stream);
      lanes.push_back({each, stream != streams.end() ? stream->second.runs() : TimeRuns{}});
    }
    return lanes;
  });
}

// Adds the lane to the totals, and returns the offset to rewind it to.
awaitable<Result<std::uint64_t>> plan_lane_rewind(const RewindPass* pass, const SinkLane* lane,
                                                  const TimeRuns* runs, RewindTotals* totals) {
  // The response must not wait until a large stream has been read.
  constexpr std::size_t count_steps_max = 512;
  std::function<Result<RewindPoint>(const storage::KvStore&)> search =
      [stream = pass->stream, to = pass->to, span = *lane,
       order = *runs](const storage::KvStore& store) {
        const Result<RewindPoint> found = find_rewind_point(store, stream, span, order, to);
        return found ? include_redriven(store, stream, span, *found) : found;
      };
  const Result<RewindPoint> point = co_await ask_store(pass->control, std::move(search));
  if (!point) co_return point.error();
  const auto count = std::make_shared<ResendCount>(pass->stream, pass->sink, *lane, point->offset);
  for (; !count->is_done() && totals->count_steps < count_steps_max; ++totals->count_steps) {
    auto counting = ask_store<Result<void>>(
        pass->control, [count](const storage::KvStore& store) { return count->step(store); });
    const Result<void> counted = co_await std::move(counting);
    if (!counted) co_return counted.error();
  }
  totals->records += count->records();
  totals->is_exact = totals->is_exact && count->is_done();
  totals->add_lane(*lane, *point, pass->to);
  co_return point->offset;
}

// A lane that cannot be read or written stays out of `totals->lanes`.
awaitable<void> rewind_shard(const RewindPass* pass, std::uint16_t shard, RewindTotals* totals) {
  const std::vector<RewindLane> lanes = co_await ask_rewind_lanes(pass, shard);
  std::vector<SinkPlace> places;
  for (const RewindLane& each : lanes) {
    const SinkLane& lane = each.position;
    if (pass->id != 0 && lane.rewind == pass->id) continue;  // The pass is being repeated.
    const Result<std::uint64_t> offset = co_await plan_lane_rewind(pass, &lane, &each.runs, totals);
    if (!offset) continue;
    places.push_back({lane.lane, *offset, pass->id});
    if (pass->id == 0) totals->lanes.insert(lane.lane);
  }
  if (pass->id == 0) co_return;
  std::function<bool(ShardCore&, std::uint64_t)> put = [copy = *pass, places](
                                                           ShardCore& core, std::uint64_t request) {
    return core.lanes().streams().put_rewinds(copy.stream, copy.sink, places, request);
  };
  co_await pass->control->commit(shard, std::move(put));
  // A commit also succeeds when it skips a lane that has changed its leader.
  const std::vector<RewindLane> stored = co_await ask_rewind_lanes(pass, shard);
  for (const RewindLane& each : stored) {
    if (each.position.rewind == pass->id) totals->lanes.insert(each.position.lane);
  }
}

Answer rewind_own_lanes(const RewindPass* pass) {
  RewindTotals totals;
  for (std::uint16_t shard = 0; shard < pass->control->shards(); ++shard) {
    co_await rewind_shard(pass, shard, &totals);
  }
  co_return reply(totals.json());
}

awaitable<RewindTotals> run_rewind_pass(const RewindPass* pass, const Call* call) {
  Bytes target = write_path(call->request.path) + "?to=" + std::to_string(pass->to) +
                 "&rewind_id=" + std::to_string(pass->id);
  auto calling = call_lanes({.call = call->derive("POST", std::move(target)),
                             .serve = [pass](const Call&) { return rewind_own_lanes(pass); },
                             .is_snapshot = pass->id == 0,
                             .peer_seconds = wait_seconds_max});
  const LaneReplies replies = co_await std::move(calling);
  RewindTotals totals;
  for (const Json& part : replies.bodies()) totals.add_node(part);
  co_return totals;
}

// The times of deleted records are unknown, so only an older record of the same lane proves that
// its range is complete. Returns true if a lane lacks that proof and the stream's limits can have
// reached the range. Each node applies a size limit to its own lanes, at any age.
bool is_cut_by_retention(const RewindPass& pass, const RewindTotals& totals) {
  const std::vector<NodeFacts::Stream> streams = pass.control->facts().streams;
  const auto stream = std::ranges::find(streams, pass.stream, &NodeFacts::Stream::name);
  const bool has_expired = stream != streams.end() && stream->retention_s != 0 &&
                           pass.to + stream->retention_s * 1000 < pass.control->wall();
  const bool has_size_limit = stream != streams.end() && stream->retention_bytes != 0;
  return totals.is_trimmed && (has_expired || has_size_limit || totals.oldest >= pass.to);
}

Result<RewindPass> parse_rewind(const Call& call) {
  const Bytes& name = call.request.path[2];
  const std::vector<SinkFacts> sinks = call.control->facts().sinks;
  const auto sink = std::ranges::find(sinks, name, &SinkFacts::name);
  if (sink == sinks.end()) return Error{Errc::not_found, "there is no sink '" + name + "'"};
  const auto to = parse_number(text_parameter(call.request.query, "to"));
  if (!to) return Error{Errc::invalid, "query parameter 'to' must be a time in Unix milliseconds"};
  RewindPass pass{call.control, name, sink->stream, *to};
  if (call.request.passed_on) {
    const auto id = number_parameter(call.request.query, "rewind_id", {0, rewind_id_max, 0});
    if (!id) return id.error();
    pass.id = static_cast<RewindId>(*id);
    return pass;
  }
  constexpr WallMillis unix_seconds_min = 1'000'000'000, unix_seconds_max = 10'000'000'000;
  if (*to >= unix_seconds_min && *to < unix_seconds_max)
    return Error{Errc::invalid,
                 "'to' looks like Unix seconds; give milliseconds, or 0 for all records"};
  if (*to > call.control->wall())
    return Error{Errc::invalid,
                 "the time is in the future; a sink can only be rewound to the past"};
  return pass;
}

}  // namespace

Answer rewind_sink(Call call) {  // NOLINT(performance-unnecessary-value-param): a coroutine
  Result<RewindPass> pass = parse_rewind(call);
  if (!pass) co_return refuse(pass.error());
  const auto is_dry = flag_parameter(call.request.query, "dry_run");
  if (!is_dry) co_return refuse(is_dry.error());
  if (call.request.passed_on) {
    co_return co_await rewind_own_lanes(&*pass);
  }
  RewindTotals totals = co_await run_rewind_pass(&*pass, &call);
  if (totals.lanes.size() != cluster::lane_count) {
    co_return refuse(503,
                     "nothing was rewound, because some lanes are unavailable or their leader "
                     "lacks this sink; see naru status");
  }
  if (!*is_dry && totals.records != 0) {
    // The clock separates the ids of concurrent requests, and those before and after a restore.
    pass->id = 1 + (totals.highest_id + static_cast<RewindId>(call.control->wall() % 4096)) %
                       rewind_id_max;
    totals = co_await run_rewind_pass(&*pass, &call);
    if (totals.lanes.size() != cluster::lane_count) {
      co_return refuse(
          503, "some lanes could not store the rewind; repeat it when naru status is green");
    }
  }
  Json answer{{"name", pass->sink},       {"to", pass->to},
              {"dry_run", *is_dry},       {"records", totals.records},
              {"exact", totals.is_exact}, {"truncated", is_cut_by_retention(*pass, totals)}};
  answer["complete"] = !totals.is_trimmed;
  if (totals.oldest != UINT64_MAX) answer["oldest_at"] = totals.oldest;
  co_return reply(answer);
}

}  // namespace naru::broker
