// broker/api/format_check.cpp
#include "broker/api/format_check.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/access/api_token.hpp"
#include "broker/api/call/command_request.hpp"
#include "broker/api/call/control.hpp"
#include "broker/api/commands/campaign.hpp"
#include "broker/api/devices/device_filter.hpp"
#include "broker/config/rule_format.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t format_rise_seconds = 4;

Bytes command_of_campaign(BytesView body) {
  const std::optional<Json> campaign = parse_json(body);
  return campaign && campaign->contains("command") ? dump(campaign->at("command")) : Bytes{};
}

bool reads_device_past(const RouteRow& row) {
  return row.route == get_device_history || row.route == get_device_track ||
         row.route == list_device_events || row.route == list_device_trips;
}

std::optional<Feature> feature_of_definition(BytesView collection) {
  if (collection == "sinks") return Feature::defined_sinks;
  if (collection == "alerts" || collection == "trips" || collection == "zones")
    return Feature::alerts;
  return std::nullopt;
}

bool selects_by_tag_or_zone(BytesView campaign_body) {
  const auto campaign = parse_campaign(campaign_body);
  if (!campaign || campaign->plan.where.empty()) return false;
  const FieldList fields = StateCondition::parse(campaign->plan.where)->fields();
  return fields.reads_tags() || fields.reads_position();
}

// Returns the feature that the request uses outside a rule or a command, if any.
std::optional<Feature> feature_of_request(const HttpRequest& request, const RouteRow& row) {
  if (row.route == change_tags || row.route == import_tags) return Feature::tags;
  if (row.route == erase_device) return Feature::erasure;
  if (row.route == put_definition) return feature_of_definition(request.path[1]);
  if (request.passed_on) return std::nullopt;
  if (row.route == list_sender_commands || row.route == cancel_sender_commands)
    return Feature::command_senders;
  if (reads_device_past(row)) return Feature::history;
  if (row.route == list_devices) {
    const auto filter = parse_device_filter(request.target);
    if (filter && !filter->selects_all()) return Feature::device_filters;
  }
  if (row.route == create_token) {
    const auto token = parse_token_request(request.body, 0);
    if (token && token->times) return Feature::token_time_range;
    if (token && !token->commands.empty()) return Feature::command_tokens;
  }
  if (row.route == post_campaign && selects_by_tag_or_zone(request.body))
    return Feature::device_filters;
  return std::nullopt;
}

Result<void> check_request_format(const HttpRequest& request, const RouteRow& row,
                                  FormatVersion version) {
  if (const std::optional<Feature> feature = feature_of_request(request, row)) {
    if (auto fits = require_feature(version, *feature); !fits) return fits;
  }
  const Bytes& body = request.body;
  if (row.route == put_definition && request.path[1] == "rules")
    return check_rule_format(body, version);
  if (row.route != post_campaign && row.route != post_command) return {};
  const auto command = parse_command(row.route == post_campaign ? command_of_campaign(body) : body);
  if (!command) return {};  // The route refuses it.
  return check_format(*command, version);
}

}  // namespace

awaitable<std::optional<HttpResponse>> refuse_later_format(const Call* call, const RouteRow* row) {
  if (row->method == "GET" && row->route != list_devices && row->route != list_sender_commands &&
      !reads_device_past(*row))
    co_return std::nullopt;
  if (call->control->format().version == format_version_max) co_return std::nullopt;
  const Patience patience{call->request, format_rise_seconds};
  while (true) {
    const FormatFacts format = call->control->format();
    const Result<void> fits = check_request_format(call->request, *row, format.version);
    if (fits) co_return std::nullopt;
    if (format.highest <= format.version || patience.over())
      co_return refuse(409, fits.error().text);
    auto pausing = Patience::pause();
    co_await std::move(pausing);
  }
}

}  // namespace naru::broker
