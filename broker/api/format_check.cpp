// broker/api/format_check.cpp
#include "broker/api/format_check.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/access/api_token.hpp"
#include "broker/api/alerts/alert_routes.hpp"
#include "broker/api/call/command_request.hpp"
#include "broker/api/call/control.hpp"
#include "broker/api/commands/campaign.hpp"
#include "broker/api/devices/device_filter.hpp"
#include "broker/api/records/record_routes.hpp"
#include "broker/api/records/zone_json.hpp"
#include "broker/config/expression_format.hpp"
#include "broker/config/rule_format.hpp"
#include "broker/config/zone_format.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "storage/base/features_5.hpp"

namespace naru::broker {

Result<void> needs_of_filter(const HttpRequest& request, FormatVersion version) {
  const auto filter = parse_device_filter(request.target);
  if (!filter || filter->selects_all()) return {};
  const bool is_search = !filter->part.empty() || !filter->near.empty();
  return require_feature(version, is_search ? feature::device_search : feature::device_filters);
}

Result<void> needs_of_positions(const HttpRequest& request, FormatVersion version) {
  const auto filter = parse_device_filter(request.target);
  if (!filter || filter->selects_all()) return {};
  return require_feature(version, feature::device_search);
}

Result<void> needs_of_token(const HttpRequest& request, FormatVersion version) {
  const auto token = parse_token_request(request.body, 0);
  if (!token || (!token->times && token->commands.empty())) return {};
  return require_feature(version,
                         token->times ? feature::token_time_range : feature::command_tokens);
}

Result<void> needs_of_expressions(const HttpRequest& request, FormatVersion version) {
  return check_option_expressions(request.body, version);
}

Result<void> needs_of_rule(const HttpRequest& request, FormatVersion version) {
  return check_rule_format(request.body, version);
}

Result<void> needs_of_sink(const HttpRequest& request, FormatVersion version) {
  const bool has_template = parse_json(request.body).value_or(Json{}).contains("body_template");
  return require_feature(version, has_template ? feature::body_templates : feature::defined_sinks);
}

Result<void> needs_of_watch(const HttpRequest& request, FormatVersion version) {
  const Json options = parse_json(request.body).value_or(Json{});
  // A trip's `silent` has an effect at version 3, but a node of that release cannot parse it.
  if (request.path[1] == "trips" && options.contains("silent"))
    return require_feature(version, feature::watch_details, "silent");
  return check_watch_format(request.path[2], options, version);
}

Result<void> needs_of_zone(const HttpRequest& request, FormatVersion version) {
  const bool is_packed = request.body.size() > zone_record_bytes_max ||
                         parse_json_except_shapes(request.body).value_or(Json{}).contains("packed");
  const auto fits = require_feature(version, is_packed ? feature::packed_zones : feature::alerts);
  return fits ? check_zone_format(request.body, version) : fits;
}

Result<void> needs_of_open_alerts(const HttpRequest& request, FormatVersion version) {
  if (!request.query.contains("sort") && !request.query.contains("acknowledged")) return {};
  return require_feature(version, feature::alert_inbox);
}

Result<void> needs_of_command(const HttpRequest& request, FormatVersion version) {
  const auto command = parse_command(request.body);
  return command ? check_format(*command, version) : Result<void>{};
}

Result<void> needs_of_campaign(const HttpRequest& request, FormatVersion version) {
  const auto campaign = parse_campaign(request.body);
  if (!campaign) return {};
  if (campaign->rollout || !campaign->reached_by.empty()) {
    if (auto fits = require_feature(version, feature::rollouts); !fits) return fits;
  }
  const auto where = StateCondition::parse(campaign->plan.where);
  if (where && (where->fields().reads_tags() || where->fields().reads_position())) {
    if (auto fits = require_feature(version, feature::device_filters); !fits) return fits;
  }
  if (auto fits = check_expression_format(campaign->plan.where, version); !fits) return fits;
  return check_format(parse_command(campaign->plan.command).value(), version);
}

awaitable<std::optional<HttpResponse>> refuse_later_format(const Call* call, const RouteRow* row) {
  constexpr std::uint64_t format_rise_seconds = 4;
  if (row->policy.feature == nullptr || (row->method == "GET" && call->request.passed_on))
    co_return std::nullopt;
  if (call->control->format().version == format_version_max) co_return std::nullopt;
  const Patience patience{call->request, format_rise_seconds};
  while (true) {
    const FormatVersion version = call->control->format().version;
    const Result<void> fits = row->policy.feature(call->request, version);
    if (fits) co_return std::nullopt;
    while (call->control->format().version == version) {
      if (call->control->format().highest <= version || patience.over())
        co_return refuse(409, fits.error().text);
      auto pausing = Patience::pause();
      co_await std::move(pausing);
    }
  }
}

}  // namespace naru::broker
