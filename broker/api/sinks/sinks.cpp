// /v1/sinks: how far what streams hold has come on its way elsewhere.

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/api/sinks/sink_routes.hpp"
#include "broker/calls/peer_read.hpp"
#include "broker/services/sinks/sink_json.hpp"
#include "broker/services/sinks/sink_pause.hpp"
#include "broker/session/leader/record_set.hpp"

namespace naru::broker {

namespace {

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
    StoreSinkPause::Request pause{sink, paused, call.control->wall()};
    Bytes key{RecordSet::key};
    const auto stored = co_await call_owner<StoreSinkPause>(call, std::move(key), std::move(pause));
    if (stored) {
      if (stored->missing) answer["missing"] = *stored->missing;
      co_return reply(answer);
    }
    answer["stored"] = false;
  }
  auto asking = ask_others(call.control, make_request("POST", call.request.target));
  const OtherNodes others = co_await std::move(asking);
  if (!others.silent.empty()) answer["missing"] = others.silent;
  co_return reply(answer);
}

struct ReadSinkStates {
  struct State {
    Bytes name, state, last_error;
    std::uint64_t lag = 0;
    NARU_WIRE_FIELDS(State, name, state, last_error, lag)
  };
  struct Reply {
    std::vector<State> sinks;
    NARU_WIRE_FIELDS(Reply, sinks)
  };
  static HttpRequest to_request() { return make_request("GET", "/v1/sinks"); }
};

// Returns why the sink cannot deliver its pending records on some node, or an empty string.
awaitable<Bytes> ask_stall_reason(const Call* call) {
  ReadSinkStates::Reply own;
  sinks_json(call->control->facts().sinks, call->control->wall()).get_to(own.sinks);
  auto parts = co_await read_other_leaders<ReadSinkStates>(call->control);
  parts.insert(parts.begin(), std::move(own));
  for (const ReadSinkStates::Reply& part : parts) {
    for (const ReadSinkStates::State& sink : part.sinks) {
      if (sink.name == call->request.path[2] && sink.state == "stalled" && sink.lag != 0)
        co_return "the target responds, but the sink is stalled: " + sink.last_error;
    }
  }
  co_return Bytes{};
}

}  // namespace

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

// POST /v1/sinks/NAME/pause
Answer pause_sink(Call call) { return set_paused(std::move(call), true); }

// POST /v1/sinks/NAME/resume
Answer resume_sink(Call call) { return set_paused(std::move(call), false); }

}  // namespace naru::broker
