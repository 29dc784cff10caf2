// broker/services/sinks/sink_json.cpp
#include "broker/services/sinks/sink_json.hpp"

#include <numeric>

#include <nlohmann/json.hpp>

#include "broker/calls/ask.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

Json sink_json(const SinkFacts& sink, WallMillis now) {
  Json json;
  json["name"] = sink.name;
  json["kind"] = sink.kind;
  json["from"] = sink.stream;
  json["target"] = sink.target;
  json["state"] = name(sink.state);
  json["since_s"] = sink.since.count();
  json["last_error"] = sink.last_error;
  json["lag"] = sink.lag.records;
  json["lag_s"] = lag_seconds(sink.lag, now);
  json["delivered"] = sink.counters.delivered;
  json["dead_letters"] = sink.counters.buried;
  json["lost"] = sink.counters.lost;
  if (sink.retention_in) json["retention_in_s"] = sink.retention_in->count();
  return json;
}

}  // namespace

std::uint64_t lag_seconds(const SinkLag& lag, WallMillis now) {
  return lag.oldest && *lag.oldest < now ? (now - *lag.oldest) / 1000 : 0;
}

awaitable<std::vector<SinkFacts>> ask_sinks(Control* control, std::vector<SinkFacts> sinks) {
  for (SinkFacts& sink : sinks) {
    Question<std::uint64_t> question = [stream = sink.stream, name = sink.name](ShardCore& core) {
      std::uint64_t behind = 0;
      for (const SinkLane& lane : core.lanes().streams().sink_lanes(stream, name)) {
        behind += records_behind(lane);
      }
      return behind;
    };
    const auto parts = co_await ask_all<std::uint64_t>(control, std::move(question));
    sink.lag.records = std::accumulate(parts.begin(), parts.end(), std::uint64_t{0});
  }
  co_return sinks;
}

Json sinks_json(const std::vector<SinkFacts>& sinks, WallMillis now) {
  Json list = Json::array();
  for (const SinkFacts& each : sinks) list.push_back(sink_json(each, now));
  return list;
}

}  // namespace naru::broker
