// broker/api/time_limit.cpp
#include "broker/api/time_limit.hpp"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/calls/query_times.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/services/commands/command_request.hpp"

namespace naru::broker {

// TimeRule names it, so it needs linkage too. g++ 14 crashes otherwise.
struct TimeGrant {
  GrantedTimes times;
  Bytes token_id;
  bool is_over = false;  // Set once the range has ended.
};

namespace {

using TimeRefusal = std::optional<HttpResponse>;

HttpResponse refuse_by_times(const HttpRequest& request, const Bytes& reason) {
  return refuse(403, request.caller + " is limited to a range of time, and " + reason);
}

// ---- requests ----------------------------------------------------------------------------------

TimeRefusal narrow_query_times(HttpRequest& request, const GrantedTimes& times,
                               WallMillis /*now*/) {
  const auto wanted = query_times(request.query);
  if (!wanted) return refuse(wanted.error());
  const WallMillis from = std::max(wanted->from, times.from);
  const WallMillis to = std::min(wanted->to, times.to);
  if (from > to) return refuse_by_times(request, "from and to lie outside it; see /v1/identity");
  set_parameter(request, "from", std::to_string(from));
  if (to != GrantedTimes::no_end) set_parameter(request, "to", std::to_string(to));
  return std::nullopt;
}

TimeRefusal narrow_command_list(HttpRequest& request, const GrantedTimes& times,
                                WallMillis /*now*/) {
  const auto since = number_parameter(request.query, "since", {0, GrantedTimes::no_end, 0});
  if (!since) return refuse(since.error());
  set_parameter(request, "since", std::to_string(std::max(*since, times.from)));
  if (!request.query.contains("limit")) set_parameter(request, "limit", "1000");
  return std::nullopt;
}

TimeRefusal require_present(HttpRequest& request, const GrantedTimes& times, WallMillis now) {
  if (times.contains(now)) return std::nullopt;
  return refuse_by_times(request, "the present lies outside it; see /v1/identity");
}

// The outcome of a guard discloses the values that it reads.
TimeRefusal narrow_new_command(HttpRequest& request, const GrantedTimes& times, WallMillis now) {
  if (auto refusal = require_present(request, times, now)) return refusal;
  const auto command = parse_command(request.body);
  if (!command || !command->guard) return std::nullopt;  // The route refuses a malformed one.
  const CommandGuard& guard = *command->guard;
  if (guard.max_age_s != 0 && guard.max_age_s <= (now - times.from) / 1000 &&
      !StateCondition::parse(guard.condition)->fields().reads_tags()) {
    // A leader of release 0.5.0 would take an omitted age for any age.
    Json body = parse_json(request.body).value_or(Json::object());
    to_stored_form(body, *command);
    request.body = dump(body);
    return std::nullopt;
  }
  return refuse_by_times(request,
                         "this guard could read earlier values; use no tag(), and a max_age_s that "
                         "does not reach back before the range");
}

// ---- responses: each returns false if nothing may be shown -------------------------------------

bool has_granted_time(const Json& object, const char* field, const TimeGrant& grant) {
  const auto time = object.find(field);
  return time != object.end() && time->is_number_unsigned() &&
         grant.times.contains(time->get<WallMillis>());
}

// Returns true if it has removed an element.
bool filter_elements(Json& list, const TimeGrant& grant, bool (*filter)(Json&, const TimeGrant&)) {
  Json kept = Json::array();
  for (Json& each : list) {
    if (filter(each, grant)) kept.push_back(std::move(each));
  }
  return std::exchange(list, kept).size() != kept.size();
}

// The reasons of another sender's guard can quote earlier values. After the range, a result and the
// reason of a waiting guard can have later ones; the reports of a running command show no time.
bool filter_command(Json& command, const TimeGrant& grant) {
  const auto erase_reason = [&command] {
    for (const char* const field : {"queued_reason", "reason_code"}) command.erase(field);
  };
  if (grant.is_over) {
    erase_reason();
    // The outcome of a withdrawn command has no step; see command_ending.hpp.
    const bool is_late =
        (command.at("state") == "cancelled" || command.at("state") == "superseded") &&
        command["result"].contains("reported_at");
    if (command.at("state") == "running" ||
        (is_late && !has_granted_time(command["result"], "reported_at", grant)) ||
        !has_granted_time(command.at("states").back(), "at", grant))
      command["result"] = nullptr;
  }
  if (command.value("token_id", "") == grant.token_id) return true;
  erase_reason();
  if (command.at("state") == "rejected") command["result"] = nullptr;
  return has_granted_time(command, "created_at", grant);
}

bool filter_command_list(Json& body, const TimeGrant& grant) {
  // The list is sorted by time, so only later commands follow one that was removed.
  if (filter_elements(body.at("commands"), grant, filter_command)) body.erase("next");
  return true;
}

// The route reports `left_out` only if it overlaps the request, and so the range. Its count cannot
// be divided.
void filter_left_out(Json& body, const TimeGrant& grant) {
  if (!body.contains("left_out")) return;
  Json& left_out = body["left_out"];
  for (const char* const end : {"from", "to"}) {
    if (has_granted_time(left_out, end, grant)) continue;
    left_out[end] = std::clamp(left_out[end].get<WallMillis>(), grant.times.from, grant.times.to);
    left_out.erase("samples");
  }
}

// The values of an event have no times of their own, and can be older than the event.
bool filter_event_list(Json& body, const TimeGrant& grant) {
  for (Json& event : body.at("events")) {
    event["values"] = Json::object();
    for (const char* const field : {"zone", "feature", "tags"}) event.erase(field);
  }
  filter_left_out(body, grant);
  return true;
}

// A trip starts at the last known position, which can be from before the range.
bool filter_trip(Json& trip, const TimeGrant& grant) {
  if (trip["end"] == trip["start"]) trip["end"] = nullptr;
  trip["start"] = nullptr;
  trip.erase("tags");
  return has_granted_time(trip, "started_at", grant) && has_granted_time(trip, "ended_at", grant);
}

void filter_reported_until(Json& body, const TimeGrant& grant) {
  if (body.contains("reported_until") && !has_granted_time(body, "reported_until", grant))
    body["reported_until"] = nullptr;
}

bool filter_trip_list(Json& body, const TimeGrant& grant) {
  filter_left_out(body, grant);
  filter_reported_until(body, grant);
  filter_elements(body.at("trips"), grant, filter_trip);
  return true;
}

bool filter_distance(Json& body, const TimeGrant& grant) {
  filter_reported_until(body, grant);
  filter_elements(body.at("drives"), grant, filter_trip);
  return true;
}

// Tags have no time, and the traffic includes that of earlier renters.
bool filter_device(Json& device, const TimeGrant& grant) {
  device.erase("traffic");
  device["tags"] = Json::object();
  if (!has_granted_time(device.at("position"), "at", grant)) device["position"] = nullptr;
  for (const char* const field : {"last_seen", "connected_at"}) {
    if (!has_granted_time(device, field, grant)) device[field] = nullptr;
  }
  return true;
}

// `times` has the shape of the section, with a time in the place of each value.
// NOLINTNEXTLINE(misc-no-recursion): bounded by state_depth_max.
Json granted_values(const Json& values, const Json& times, const TimeGrant& grant) {
  Json kept = Json::object();
  for (const auto& [name, value] : values.items()) {
    const auto time = times.find(name);
    if (time == times.end()) continue;
    if (time->is_object()) {
      Json inner = granted_values(value, *time, grant);
      if (!inner.empty()) kept[name] = std::move(inner);
    } else if (time->is_number_unsigned() && grant.times.contains(time->get<WallMillis>())) {
      kept[name] = value;
    }
  }
  return kept;
}

bool filter_state(Json& state, const TimeGrant& grant) {
  const Json times = state.at("metadata");
  state["delta"] = granted_values(state.at("delta"), times.at("desired"), grant);
  for (const char* const section : {"reported", "desired"}) {
    state[section] = granted_values(state.at(section), times.at(section), grant);
    state["metadata"][section] = granted_values(times.at(section), times.at(section), grant);
  }
  if (!has_granted_time(state, "updated_at", grant)) state["updated_at"] = 0;
  return true;
}

}  // namespace

struct TimeRule {
  TimeRefusal (*narrow)(HttpRequest&, const GrantedTimes&, WallMillis now) = nullptr;
  bool (*filter)(Json& body, const TimeGrant&) = nullptr;
};

const TimeRule timeless{};
const TimeRule device_times{require_present, filter_device};
const TimeRule state_times{nullptr, filter_state};
const TimeRule sample_times{narrow_query_times};
const TimeRule event_times{narrow_query_times, filter_event_list};
const TimeRule trip_times{narrow_query_times, filter_trip_list};
const TimeRule distance_times{narrow_query_times, filter_distance};
const TimeRule command_list_times{narrow_command_list, filter_command_list};
const TimeRule command_times{nullptr, filter_command};
const TimeRule sending_times{narrow_new_command};
// refuse_unlisted_command() first reads the command with the same times.
const TimeRule cancelling_times{require_present};

std::optional<HttpResponse> narrow_to_granted_times(const RouteRow& row, HttpRequest& request,
                                                    WallMillis now) {
  const std::optional<GrantedTimes> times = request.grant.times;
  const TimeRule* const rule = row.policy.times;
  if (!times || rule == nullptr || rule->narrow == nullptr) return std::nullopt;
  return rule->narrow(request, *times, now);
}

HttpResponse filter_by_granted_times(const RouteRow& row, const HttpGrant& grant, WallMillis now,
                                     HttpResponse response) {
  if (!grant.times) return response;
  const TimeGrant granted{*grant.times, grant.token_id, now > grant.times->to};
  const TimeRule* const rule = row.policy.times;
  if (rule == nullptr || rule->filter == nullptr || response.status != 200) return response;
  std::optional<Json> body = parse_json(response.body);
  if (!body) return refuse(500, "the response cannot be limited to the token's range of time");
  if (!rule->filter(*body, granted))
    return refuse(404, "there is no such command in the token's range of time");
  return reply(*body);
}

}  // namespace naru::broker
