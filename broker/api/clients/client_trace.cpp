// broker/api/clients/client_trace.cpp
//
// The routes of `naru clients trace`. Every shard of every node has a copy of a trace, because a
// client can connect to any node, and any shard can refuse it. A read collects their lines and
// renews their leases. It also starts the trace on a node that lacks it, as after a restart.
#include "broker/api/clients/client_trace.hpp"

#include <algorithm>

#include "broker/api/clients/client_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr NumberRange trace_seconds{1, 3'600, 300};
constexpr NumberRange trace_payload_bytes{0, TraceSpec::payload_bytes_max, 0};
// Far below ClientTraces::lease, so that a node that hangs does not end the trace on the others.
constexpr std::uint64_t trace_peer_seconds = 2;

struct ShardTrace {
  TraceBuffer unread;
  bool is_full = false;  // Set if the shard lacks the trace, and has no room for it.
  bool is_late = false;  // Set if the shard lacked the trace that it was asked to read.
};

ShardTrace step_trace_on_shard(ShardCore& core, const TraceSpec& spec, TraceStep step) {
  ClientTraces& traces = core.output().traces;
  ClientTraces::Trace* trace = traces.renew(spec.id);
  ShardTrace result;
  if (trace == nullptr && step != TraceStep::stop) {
    trace = core.front().tracer().start(spec);
    result.is_full = trace == nullptr;
    result.is_late = step == TraceStep::read;
  }
  if (trace != nullptr && step != TraceStep::start) std::swap(result.unread, trace->unread);
  if (step == TraceStep::stop) traces.erase(spec.id);
  return result;
}

// `self` is null without a cluster.
Json trace_line_json(const TraceLine& line, const MemberFacts* self) {
  constexpr std::array directions{"in", "out", "broker"};
  Json json{{"at", line.at},
            {"node", nullptr},
            {"node_name", nullptr},
            {"address", line.address.empty() ? Json{} : Json(line.address)},
            {"direction", directions.at(static_cast<std::size_t>(line.direction))},
            {"type", line.type}};
  if (self != nullptr) {
    json["node"] = self->number;
    json["node_name"] = self->details.name.empty() ? self->address : self->details.name;
  }
  json.update(parse_json(line.fields).value_or(Json::object()));
  if (!line.payload.empty()) add_payload(json, line.payload);
  return json;
}

StepTrace::Reply collect_trace_lines(Control* control, std::vector<ShardTrace> shards) {
  TraceBuffer all;  // Its limits keep the answer small enough for another node.
  if (std::ranges::any_of(shards, &ShardTrace::is_late)) {
    all.add({.type = "started_late",
             .fields = R"({"why":"this node has restarted, has joined or was unreachable"})",
             .at = control->wall()});
  }
  std::uint64_t dropped = 0;
  for (ShardTrace& shard : shards) {
    for (TraceLine& line : shard.unread.lines) all.add(std::move(line));
    dropped += shard.unread.dropped;
  }
  dropped += all.dropped;
  if (dropped != 0) {
    all.lines.push_back({.type = "lines_dropped",
                         .fields = R"({"count":)" + std::to_string(dropped) + "}",
                         .at = control->wall()});
  }
  const std::vector<MemberFacts> members = control->members();
  const auto found = std::ranges::find(members, "self", &MemberFacts::state);
  const MemberFacts* const self = found == members.end() ? nullptr : &*found;
  StepTrace::Reply part{{}, dropped};
  for (const TraceLine& line : all.lines) part.lines.push_back(trace_line_json(line, self));
  return part;
}

// Returns the parts of all nodes as a TracePage.
Json trace_page_json(Control* control, const StepTrace::Request& request,
                     MemberReplies<StepTrace::Reply> parts) {
  const auto& [spec, step] = request;
  Json page{{"id", spec.id},
            {"client_id", spec.client_id},
            {"remaining_ms", step == TraceStep::stop ? 0 : spec.remaining.count()},
            {"payload_bytes", spec.payload_bytes}};
  Json lines = Json::array();
  std::uint64_t dropped = 0;
  for (StepTrace::Reply& part : parts.replies) {
    for (Json& line : part.lines) lines.push_back(std::move(line));
    dropped += part.dropped;
  }
  for (const std::uint16_t member : parts.silent) {
    page["missing"].push_back(member);
    page["missing_names"].push_back(member_label(control->members(), member));
  }
  std::stable_sort(lines.begin(), lines.end(),
                   [](const Json& a, const Json& b) { return a.at("at") < b.at("at"); });
  page["dropped"] = dropped;
  page["lines"] = std::move(lines);
  return page;
}

Answer step_trace(Control* control, TraceSpec spec, TraceStep step) {
  StepTrace::Request request{std::move(spec), step};
  auto parts = co_await call_members<StepTrace>(own_call(control), request, trace_peer_seconds);
  if (parts) co_return reply(trace_page_json(control, request, std::move(*parts)));
  request.step = TraceStep::stop;  // Some shards may have started the trace.
  const auto stopped = co_await StepTrace::serve(own_call(control), std::move(request));
  static_cast<void>(stopped);
  co_return std::move(parts.error());
}

// A broker without an API listener has no audit stream by default.
void log_trace_start(const HttpRequest& request, std::uint64_t seconds, std::uint64_t payload) {
  log(Severity::notice, "trace_started",
      {{"client", request.path[2]},
       {"caller", request.caller},
       {"duration_s", seconds},
       {"payload_bytes", payload}});
}

// The read after the trace's end is the last, and deletes it.
Answer continue_trace(Call call, TraceStep step) {
  using Found = std::optional<TraceSpec>;
  Question<Found> question = [id = call.request.path[4]](ShardCore& core) {
    const ClientTraces::Trace* const trace = core.output().traces.renew(id);
    return trace == nullptr ? Found{} : Found{trace->spec};
  };
  Found spec = co_await ask<Found>(call.control, 0, std::move(question));
  if (!spec || spec->client_id != call.request.path[2]) {
    co_return refuse(404,
                     "this node has no such trace of the client: the trace has ended, was not "
                     "read for " +
                         std::to_string(ClientTraces::lease.count()) +
                         " seconds, or the node has restarted; start a new one");
  }
  if (spec->remaining.count() == 0) step = TraceStep::stop;
  co_return co_await step_trace(call.control, std::move(*spec), step);
}

}  // namespace

// POST /v1/clients/CLIENT_ID/traces
// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a route.
Answer start_trace(Call call) {
  const Bytes& client_id = call.request.path[2];
  if (client_id.size() > limits::client_id_bytes || !is_utf8(client_id)) {
    co_return refuse(400, "a client id is UTF-8 of at most " +
                              std::to_string(limits::client_id_bytes) + " bytes; check the id");
  }
  const auto seconds = number_parameter(call.request.query, "duration_s", trace_seconds);
  if (!seconds) co_return refuse(seconds.error());
  const auto payload = number_parameter(call.request.query, "payload_bytes", trace_payload_bytes);
  if (!payload) co_return refuse(payload.error());
  TraceSpec spec{encode_hex(random_bytes(8)), client_id, Seconds{*seconds}, *payload};
  HttpResponse response = co_await step_trace(call.control, std::move(spec), TraceStep::start);
  if (response.status == 200) log_trace_start(call.request, *seconds, *payload);
  co_return response;
}

// GET /v1/clients/CLIENT_ID/traces/ID
Answer read_trace(Call call) { return continue_trace(std::move(call), TraceStep::read); }

// DELETE /v1/clients/CLIENT_ID/traces/ID
Answer stop_trace(Call call) { return continue_trace(std::move(call), TraceStep::stop); }

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Served<StepTrace::Reply>> StepTrace::serve(Call call, Request request) {
  Question<ShardTrace> question = [request](ShardCore& core) {
    return step_trace_on_shard(core, request.spec, request.step);
  };
  std::vector<ShardTrace> shards = co_await ask_all<ShardTrace>(call.control, std::move(question));
  if (std::ranges::none_of(shards, &ShardTrace::is_full))
    co_return collect_trace_lines(call.control, std::move(shards));
  co_return std::unexpected{
      refuse(409, std::to_string(ClientTraces::traces_max) +
                      " traces are already running; stop one, or wait until one ends")};
}

HttpRequest StepTrace::to_request(const Request& request) {
  const auto& [spec, step] = request;
  return make_request("POST", write_path({"v1", "internal", "traces", spec.client_id, spec.id}) +
                                  "?step=" + std::to_string(static_cast<unsigned>(step)) +
                                  "&remaining_ms=" + std::to_string(spec.remaining.count()) +
                                  "&payload_bytes=" + std::to_string(spec.payload_bytes));
}

std::optional<StepTrace::Request> StepTrace::from_request(const HttpRequest& request) {
  const Query& query = request.query;
  const auto step = number_parameter(query, "step", {0, static_cast<unsigned>(TraceStep::stop), 0});
  const auto remaining = number_parameter(query, "remaining_ms", {0, trace_seconds.most * 1000, 0});
  const auto payload = number_parameter(query, "payload_bytes", trace_payload_bytes);
  if (!step || !remaining || !payload) return std::nullopt;
  return Request{{request.path[4], request.path[3], Millis{*remaining}, *payload},
                 static_cast<TraceStep>(*step)};
}

}  // namespace naru::broker
