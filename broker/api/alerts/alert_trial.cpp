// broker/api/alerts/alert_trial.cpp
//
// POST /v1/alert-trials: the events that an alert would have had on a stream's stored records.
// Each node replays the lanes that it leads. Nothing is stored.
#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/alerts/alert_replay.hpp"
#include "broker/api/alerts/alert_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/lane_calls.hpp"
#include "broker/config/alert_catalog.hpp"
#include "broker/config/definitions.hpp"
#include "broker/fleet/history/sample_reader.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t alert_trial_bytes_max = std::size_t{16} * 1024;

// Only a stream that a rule writes to is accepted, so a trial cannot disclose the audit stream.
Result<Bytes> choose_trial_stream(const RuleSet& rules, const Bytes& wanted) {
  for (const Rule& rule : rules) {
    if (rule.name.empty() || rule.stream == state_stream) continue;
    if (wanted.empty() ? feeds_state(rules, rule.stream) : rule.stream == wanted)
      return rule.stream;
  }
  if (wanted.empty()) {
    return Error{Errc::invalid,
                 "no stream has the messages of a rule with 'to $state'; give stream"};
  }
  return Error{Errc::not_found, "no rule writes to a stream '" + wanted.substr(0, 80) + "'"};
}

Result<AlertReplay> plan_alert_trial(BytesView body, const Control& control,
                                     const RuleSnapshot& rules) {
  JsonFields fields{body, "alert stream device from to", R"({"alert":{"when":"battery < 20"}})"};
  const Json* const options = fields.find("alert");
  const Result<Bytes> stream =
      choose_trial_stream(*rules.rules, fields.text("stream").value_or(""));
  const Bytes device = fields.text("device").value_or("");
  fields.require(options != nullptr && options->is_object(),
                 "alert is required, with the alert's options");
  if (const auto& error = fields.error()) return *error;
  Query range;
  for (const char* const end : {"from", "to"}) {
    if (const Json* const time = fields.find(end))
      range[end] = time->is_string() ? time->get<Bytes>() : dump(*time);
  }
  Result<QueryTimes> times = query_times(range);
  if (!times) return times.error();
  times->to = std::min(times->to, control.wall());

  Json definition = *options;
  const Json name = definition.value("name", Json("trial"));
  definition.erase("name");
  const auto alert =
      parse_alert_definition(name.is_string() ? name.get<Bytes>() : "", dump(definition));
  if (!alert) return alert.error();
  const std::shared_ptr<const AlertCatalog> catalog = control.alerts();
  const std::shared_ptr<const ZoneSet> zones = catalog->zone_set;
  if (const auto fault = find_expression_fault(*alert, zones.get()))
    return Error{Errc::invalid, fault->text};
  if (!stream) return stream.error();
  return AlertReplay{
      *compile_alerts({*alert}, {}, catalog->semantics), zones, rules, *stream, device, *times};
}

}  // namespace

Answer try_alert(Call call) {
  if (call.request.body.size() > alert_trial_bytes_max && !call.request.passed_on) {
    co_return refuse(413, "a trial can have at most 16 KiB");
  }
  Question<RuleSnapshot> question = [](ShardCore& core) { return core.settings().rules; };
  const RuleSnapshot rules = co_await ask<RuleSnapshot>(call.control, 0, std::move(question));
  Result<AlertReplay> plan = plan_alert_trial(call.request.body, *call.control, rules);
  if (!plan) co_return refuse(plan.error());
  if (!call.request.passed_on) {
    Json body = parse_json(call.request.body).value_or(Json::object());
    body["stream"] = plan->stream;  // Each node could choose another.
    call.request.body = dump(body);
    call.request.passed_on = true;
    co_return co_await answer_from_all_lanes(std::move(call), try_alert, merge_replays);
  }
  const Result<Json> own =
      co_await replay_alert(call.control, std::move(*plan), call.request.abandoned);
  co_return own ? reply(*own) : refuse(own.error());
}

}  // namespace naru::broker
