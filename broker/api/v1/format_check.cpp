// broker/api/v1/format_check.cpp
#include "broker/api/v1/format_check.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/access/api_token.hpp"
#include "broker/api/fleet/campaign.hpp"
#include "broker/api/fleet/device_filter.hpp"
#include "broker/api/query/command_request.hpp"
#include "broker/api/query/control.hpp"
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

// Returns the feature that a node of an earlier release would ignore or
// refuse, or an empty string.
BytesView later_fleet_feature(const HttpRequest& request, const RouteRow& row) {
  if (row.route == change_tags || row.route == import_tags) return "setting tags";
  if (row.route == erase_device) return "erasing a device";
  if (request.passed_on) return {};
  if (reads_device_past(row)) return "reading a device's history";
  if (row.route == list_devices) {
    const auto filter = parse_device_filter(request.target);
    return filter && !filter->selects_all() ? "selecting devices by tag or state" : "";
  }
  if (row.route == create_token) {
    const auto token = parse_token_request(request.body, 0);
    return token && !token->commands.empty() ? "limiting a token to commands" : "";
  }
  if (row.route != post_campaign) return {};
  const auto campaign = parse_campaign(request.body);
  if (!campaign || campaign->plan.where.empty()) return {};
  const FieldList fields = StateCondition::parse(campaign->plan.where)->fields();
  return fields.reads_tags() || fields.reads_position() ? "selecting devices by tag or zone" : "";
}

Result<void> check_request_format(const HttpRequest& request, const RouteRow& row,
                                  FormatVersion version) {
  if (const BytesView feature = later_fleet_feature(request, row);
      !feature.empty() && version < device_records_version) {
    return Error{Errc::refused, Bytes{feature} +
                                    " needs format version 3; upgrade and start every node, and "
                                    "remove max_format_version"};
  }
  if (row.route != post_campaign && row.route != post_command && row.route != put_definition)
    return {};
  const Bytes& body = request.body;
  if (row.route == put_definition && request.path[1] == "sinks" &&
      version < device_records_version) {
    return Error{
        Errc::refused,
        "defining a sink needs format version 3; upgrade all nodes, and remove max_format_version"};
  }
  const Bytes& collection = request.path[1];
  if ((collection == "alerts" || collection == "trips" || collection == "zones") &&
      version < device_records_version) {
    return Error{
        Errc::refused,
        collection + " need format version 3; upgrade all nodes, and remove max_format_version"};
  }
  if (row.route == put_definition)
    return request.path[1] == "rules" ? check_rule_format(body, version) : Result<void>{};
  const auto command = parse_command(row.route == post_campaign ? command_of_campaign(body) : body);
  if (!command) return {};  // The route refuses it.
  return check_format(*command, version);
}

}  // namespace

awaitable<std::optional<HttpResponse>> refuse_later_format(const Call* call, const RouteRow* row) {
  if (row->method == "GET" && row->route != list_devices && !reads_device_past(*row))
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
