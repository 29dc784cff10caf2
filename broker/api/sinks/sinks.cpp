// /v1/sinks: how far what streams hold has come on its way elsewhere.

#include <algorithm>
#include <array>
#include <numeric>

#include <nlohmann/json.hpp>

#include "broker/api/sinks/sink_json.hpp"
#include "broker/api/sinks/sink_routes.hpp"
#include "broker/calls/all_nodes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/records/record_calls.hpp"
#include "broker/records/record_mirror.hpp"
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

Json source_json(const SourceFacts& source) {
  Json json;
  json["name"] = source.name;
  json["kind"] = source.kind;
  json["from"] = source.from;
  json["to"] = source.to;
  json["address"] = source.address;
  json["state"] = name(source.state);
  json["since_s"] = source.since.count();
  json["last_error"] = source.last_error;
  json["lag"] = source.lag;
  json["published"] = source.counters.published;
  json["dead_letters"] = source.counters.buried;
  json["lost_records"] = source.counters.lost;
  return json;
}

// Worse ones later.
std::size_t rank_of(const Json& sink) {
  constexpr std::array<std::string_view, 5> states = {"delivering", "receiving", "paused",
                                                      "connecting", "stalled"};
  const auto state = sink.at("state").get<std::string>();
  return static_cast<std::size_t>(std::ranges::find(states, state) - states.begin());
}

// Of a sink or a source: what is counted adds up, the rest is of the node that is worst off.
void add_part(Json& sink, const Json& part) {
  if (rank_of(part) > rank_of(sink)) {
    for (const char* const key : {"state", "since_s", "last_error"}) sink[key] = part.at(key);
  }
  for (const char* const count :
       {"lag", "delivered", "published", "dead_letters", "lost", "lost_records"}) {
    if (!part.contains(count)) continue;
    sink[count] = sink.value(count, std::uint64_t{0}) + part.at(count).get<std::uint64_t>();
  }
  if (part.contains("retention_in_s")) {
    const auto left = part.at("retention_in_s").get<std::int64_t>();
    sink["retention_in_s"] = std::min(left, sink.value("retention_in_s", left));
  }
  if (!part.contains("lag_s")) return;
  sink["lag_s"] =
      std::max(sink.at("lag_s").get<std::uint64_t>(), part.at("lag_s").get<std::uint64_t>());
}

// While the record set is unavailable, only the reachable nodes get it.
Answer set_paused(Call call, bool paused) {
  const Bytes& sink = call.request.path[2];
  if (!call.control->pause_sink(sink, paused)) {
    co_return refuse(404, "there is no sink '" + sink + "'");
  }
  Json answer{{"name", sink}, {"paused", paused}};
  if (is_local(call.request)) co_return reply(answer);
  if (call.control->lanes() != nullptr) {
    Call inner = call.derive("POST", write_path({"v1", "internal", "sink-pauses", sink}),
                             dump(Json{{"paused", paused}, {"at", call.control->wall()}}));
    Answer storing = call_lane(std::move(inner), Bytes{RecordSet::key}, store_sink_pause);
    const HttpResponse stored = co_await std::move(storing);
    if (stored.status == 200) {
      answer.update(parse_json(stored.body).value_or(Json::object()));
      co_return reply(answer);
    }
    answer["stored"] = false;
  }
  auto asking = ask_others(call.control, make_request("POST", call.request.target));
  const OtherNodes others = co_await std::move(asking);
  if (!others.silent.empty()) answer["missing"] = others.silent;
  co_return reply(answer);
}

// Returns why the sink cannot deliver its pending records on some node, or an empty string.
awaitable<Bytes> ask_stall_reason(const Call* call) {
  std::vector<Json> parts(1);
  parts[0]["sinks"] = sinks_json(call->control->facts().sinks, call->control->wall());
  auto asking = ask_others(call->control, make_request("GET", "/v1/sinks"));
  const OtherNodes others = co_await std::move(asking);
  for (const OtherNodes::Told& node : others.told) {
    if (auto part = parse_json(node.body)) parts.push_back(std::move(*part));
  }
  for (const Json& part : parts) {
    for (const Json& sink : part.at("sinks")) {
      if (sink.at("name") == call->request.path[2] && sink.at("state") == "stalled" &&
          sink.at("lag") != 0)
        co_return "the target responds, but the sink is stalled: " +
            sink.at("last_error").get<Bytes>();
    }
  }
  co_return Bytes{};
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
    auto asking = ask_all<std::uint64_t>(control, std::move(question));
    const std::vector<std::uint64_t> parts = co_await std::move(asking);
    sink.lag.records = std::accumulate(parts.begin(), parts.end(), std::uint64_t{0});
  }
  co_return sinks;
}

Json sinks_json(const std::vector<SinkFacts>& sinks, WallMillis now) {
  Json list = Json::array();
  for (const SinkFacts& each : sinks) list.push_back(sink_json(each, now));
  return list;
}

Json merge_sinks(const std::vector<Json>& parts, const Query&) {
  Json merged = parts.front();
  for (std::size_t i = 1; i < parts.size(); ++i) {
    for (const char* const list : {"sinks", "sources"}) {
      for (const Json& part : parts[i].at(list)) {
        for (Json& one : merged.at(list)) {
          if (one.at("name") == part.at("name")) add_part(one, part);
        }
      }
    }
  }
  return merged;
}

// GET /v1/sinks
Answer list_sinks(Call call) {
  const NodeFacts facts = call.control->facts();
  auto asking = ask_sinks(call.control, facts.sinks);
  const std::vector<SinkFacts> sinks = co_await std::move(asking);
  Json body;
  body["sinks"] = sinks_json(sinks, call.control->wall());
  Json& sources = body["sources"] = Json::array();
  for (const SourceFacts& each : facts.sources) sources.push_back(source_json(each));
  co_return reply(body);
}

// POST /v1/sinks/NAME/test
Answer test_sink(Call call) {
  auto testing = call.control->test_sink(call.request.path[2]);
  Result<SinkTest> outcome = co_await std::move(testing);
  if (!outcome) {
    const Errc code = outcome.error().code;
    co_return refuse(code == Errc::not_found ? 404
                     : code == Errc::busy    ? 409
                                             : 503,
                     outcome.error().text);
  }
  if (outcome->is_ok) {  // The test writes no record, so it cannot see that records are rejected.
    auto asking = ask_stall_reason(&call);
    Bytes reason = co_await std::move(asking);
    if (!reason.empty()) *outcome = {false, std::move(reason)};
  }
  const Json answer{
      {"name", call.request.path[2]}, {"ok", outcome->is_ok}, {"detail", outcome->detail}};
  co_return reply(answer);
}

// On the leader of the record set.
Answer store_sink_pause(Call call) {
  RecordSet::Change change{Bytes{storage::sink_pause_kind}, call.request.path[3], call.request.body,
                           std::nullopt};
  auto changing = commit_record(call.control, std::move(change), call.request.abandoned);
  const std::optional<RecordSet::Verdict> verdict = co_await std::move(changing);
  if (!verdict || verdict->outcome != RecordSet::Outcome::changed) co_return not_committed();
  auto announcing = call.mirror->announce_change();
  const std::vector<std::uint16_t> missing = co_await std::move(announcing);
  Json answer = Json::object();
  if (!missing.empty()) answer["missing"] = missing;
  co_return reply(answer);
}

// POST /v1/sinks/NAME/pause
Answer pause_sink(Call call) { return set_paused(std::move(call), true); }

// POST /v1/sinks/NAME/resume
Answer resume_sink(Call call) { return set_paused(std::move(call), false); }

}  // namespace naru::broker
