// broker/services/campaigns/campaign.cpp
#include "broker/services/campaigns/campaign.hpp"

#include <numeric>
#include <set>

#include <nlohmann/json.hpp>

#include "broker/fleet/device/state_condition.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/campaigns/rollout_request.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/devices/tag_input.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/archive.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t campaign_id_bytes = 128, campaign_command_bytes = std::size_t{8} * 1024;
constexpr std::uint64_t latest_start = 32'503'680'000'000;   // The year 3000.
constexpr std::uint64_t earliest_start = 1'000'000'000'000;  // Catches a time in seconds.

void read_campaign_command(JsonFields& fields, CampaignPlan& plan) {
  const Json* const command = fields.find("command");
  const bool is_made = !plan.command.empty();  // From `firmware`.
  fields.require(is_made || (command != nullptr && command->is_object()),
                 R"(command must be an object, such as {"name":"lock"})");
  if (fields.error()) return;
  if (!is_made) plan.command = dump(*command);
  const auto parsed = parse_command(plan.command);
  fields.require(parsed.has_value(), parsed ? "" : "command: " + parsed.error().text);
  fields.require(!parsed || parsed->id.empty(),
                 "the id belongs to the campaign, not to its command");
  fields.require(!parsed || parsed->if_offline != OfflineChoice::fail,
                 "a campaign cannot have if_offline fail; give its command a short expires_s");
  fields.require(plan.command.size() <= campaign_command_bytes,
                 "a campaign's command can have at most 8 KiB");
  if (fields.error()) return;
  Json stored = parse_json(plan.command).value_or(Json::object());
  to_stored_form(stored, *parsed);
  plan.command = dump(stored);
}

// Returns the stored command in the form of a request.
Json planned_command_json(const CampaignPlan& plan) {
  Json command = parse_json(plan.command).value_or(Json{});
  const auto guard = command.find("guard");
  if (guard != command.end() && guard->is_object() && guard->value("max_age_s", Json{}).is_null())
    (*guard)["any_age"] = true;
  return command;
}

// The tags become a part of the stored condition.
void add_campaign_tags(JsonFields& fields, const Json& object, CampaignPlan& plan) {
  const auto tags = parse_tags_json(object);
  if (!tags) return fields.require(false, tags.error().text);
  fields.require(!tags->empty(), "tags is empty; give a tag, or omit it");
  // An unset variable must not select all devices without the tag.
  for (const DeviceTag& tag : *tags) {
    fields.require(
        !tag.value.empty(),
        "tag '" + tag.key +
            "' has no value; select devices without it by `tag('KEY') is null` in where");
  }
  if (fields.error()) return;
  plan.where = condition_with_tags(*tags, plan.where);
  if (const auto condition = StateCondition::parse(plan.where); !condition)
    fields.require(false, "the condition of tags and where: " + condition.error().text);
}

void read_campaign_target(JsonFields& fields, CampaignRequest& request) {
  const Json* const list = fields.find("devices");
  const auto pattern = fields.text("match"), where = fields.text("where");
  const auto selection = fields.text("selection");
  const Json* const tags = fields.find("tags");
  if (const auto earlier = fields.text("reached_by")) {
    request.reached_by = *earlier;
    return fields.require(
        !earlier->empty() && list == nullptr && !pattern && !where && tags == nullptr && !selection,
        "reached_by must be the id of a campaign, and the only selection");
  }
  fields.require((list != nullptr) != (pattern || where || tags != nullptr),
                 "give either devices, or any of match, where and tags");
  if (list == nullptr) {
    request.plan.pattern = pattern.value_or("*");
    request.plan.where = where.value_or("");
    fields.require(
        is_device_pattern(request.plan.pattern),
        "match must be a pattern of 1 to 256 bytes without '/', '+' and '#', such as 'car-*'");
    const auto condition = where ? StateCondition::parse(*where) : StateCondition{};
    fields.require(condition.has_value(), condition ? "" : "where: " + condition.error().text);
    if (tags != nullptr) add_campaign_tags(fields, *tags, request.plan);
    fields.require(!selection || selection->size() == 2 * sha256_bytes,
                   "selection must be the value that a dry run has returned");
    request.selection = selection.value_or("");
    return;
  }
  fields.require(!selection, "selection belongs to match, where and tags, not to devices");
  fields.require(list->is_array(), "devices must be a list of ids");
  std::set<BytesView> seen;
  for (const Json& each : *list) {
    const BytesView id = each.is_string() ? BytesView{each.get_ref<const Bytes&>()} : BytesView{};
    if (id.size() > selected_id_bytes || !check_device(id)) {
      return fields.require(
          false, "each of devices must be an id of 1 to 256 bytes without '/', '+' and '#', not " +
                     dump(each).substr(0, 80));
    }
    if (seen.insert(id).second) request.devices.emplace_back(id);
  }
}

void read_abort_threshold(JsonFields& outer, CampaignPlan& plan) {
  const Json* const abort = outer.find("abort");
  if (abort == nullptr) return;
  JsonFields fields{dump(*abort), "failed_percent min_results",
                    R"({"failed_percent":10,"min_results":20})"};
  plan.abort_percent = fields.number("failed_percent", 1, 100).value_or(0);
  plan.abort_min_results = fields.number("min_results", 1, campaign_devices_max).value_or(1);
  fields.require(plan.abort_percent != 0, "failed_percent is missing");
  if (const auto& error = fields.error()) outer.require(false, "abort: " + error->text);
}

BytesView stage_name(const Campaign& campaign, WallMillis now) {
  switch (campaign.stage) {
    case Campaign::Stage::preparing: return "preparing";
    case Campaign::Stage::running:
      if (campaign.rollout && campaign.rollout->is_paused()) return "paused";
      return now < campaign.plan.start_at ? "scheduled" : "running";
    case Campaign::Stage::completed: return "completed";
    case Campaign::Stage::cancelled: return "cancelled";
    case Campaign::Stage::held: return "held";
    case Campaign::Stage::aborted: break;
  }
  return "aborted";
}

}  // namespace

Result<CampaignRequest> parse_campaign(BytesView body) {
  JsonFields fields{
      body,
      "id command devices match where tags selection start_at rate abort dry_run "
      "firmware stages soak_s healthy report_within_s enough_percent pause_percent reached_by",
      R"({"command":{"name":"lock"},"match":"car-*"})"};
  CampaignRequest request;
  if (auto id = fields.text("id")) {
    fields.require(
        id->size() <= campaign_id_bytes && check_command_id(*id),
        "id must be 1 to 128 bytes of UTF-8 without '/', '+' and '#', and not '.' or '..'");
    request.id = std::move(*id);
  }
  read_rollout_fields(fields, request);
  read_campaign_command(fields, request.plan);
  read_campaign_target(fields, request);
  read_abort_threshold(fields, request.plan);
  request.plan.start_at = fields.number("start_at", earliest_start, latest_start).value_or(0);
  request.plan.rate = fields.number("rate", 1, 1'000'000).value_or(0);
  request.is_dry_run = fields.flag("dry_run").value_or(false);
  if (const auto& error = fields.error()) return *error;
  return request;
}

void Campaign::use_counts(std::vector<std::uint64_t> counted) {
  if (ended_at != 0 && sum_of_counts(counted) < sum_of_counts(counts)) return;
  // A command cannot leave these states.
  for (const CommandState state : {CommandState::succeeded, CommandState::failed,
                                   CommandState::cancelled, CommandState::superseded}) {
    const auto place = static_cast<std::size_t>(state);
    counted[place] = std::max(counted[place], counts[place]);
  }
  counts = std::move(counted);
}

bool Campaign::has_open_commands() const {
  const auto first_final = counts.begin() + static_cast<std::ptrdiff_t>(CommandState::succeeded);
  return std::accumulate(counts.begin(), first_final, std::uint64_t{0}) != 0;
}

bool Campaign::exceeds_abort_threshold() const {
  const auto count = [this](CommandState state) { return counts[static_cast<std::size_t>(state)]; };
  const std::uint64_t failures =
      count(CommandState::failed) + count(CommandState::rejected) + count(CommandState::expired);
  const std::uint64_t results = failures + count(CommandState::succeeded);
  return plan.abort_percent != 0 && results >= plan.abort_min_results &&
         failures * 100 >= results * plan.abort_percent;
}

Bytes campaign_digest(const CampaignRequest& request) {
  Bytes encoded;
  Encoder{encoded}(request.plan, request.devices);
  if (request.rollout) Encoder{encoded}(*request.rollout);
  if (!request.reached_by.empty()) Encoder{encoded}(request.reached_by);
  return sha256(encoded);
}

Json campaign_json(const Campaign& campaign, WallMillis now) {
  const CampaignPlan& plan = campaign.plan;
  const auto text = [](const Bytes& value) { return value.empty() ? Json{} : Json(value); };
  const auto number = [](std::uint64_t value) { return value == 0 ? Json{} : Json(value); };
  Json json{{"id", campaign.id},
            {"state", stage_name(campaign, now)},
            {"command_id", campaign.command_id()},
            {"command", planned_command_json(plan)},
            {"match", text(plan.pattern)},
            {"where", text(plan.where)},
            {"rate", number(plan.rate)},
            {"abort", nullptr},
            {"created_at", campaign.created_at},
            {"start_at", std::max(plan.start_at, campaign.created_at)},
            {"ended_at", number(campaign.ended_at)},
            {"devices", campaign.devices},
            {"firmware", nullptr},
            {"rollout", rollout_json(campaign, now)}};
  if (const std::optional<FirmwareImage> image = firmware_of(plan))
    json["firmware"] = {{"name", image->name}, {"version", image->version}};
  add_sender(json, campaign.sender, campaign.id);
  if (plan.abort_percent != 0) {
    json["abort"] = {{"failed_percent", plan.abort_percent},
                     {"min_results", plan.abort_min_results}};
  }
  std::vector<std::uint64_t> counts = campaign.counts;
  if (const std::uint64_t unknown = count_unknown_results(campaign)) {
    counts[static_cast<std::size_t>(CommandState::cancelled)] +=
        unknown;  // The totals must add up.
    json["warnings"].push_back("the outcome of " + std::to_string(unknown) +
                               " of the commands that count as cancelled is unknown, because of "
                               "an erasure or command_retention");
  }
  std::uint64_t unsent = campaign.devices - std::min(campaign.devices, sum_of_counts(counts));
  if (is_stopped_rollout(campaign))
    counts[static_cast<std::size_t>(CommandState::cancelled)] += std::exchange(unsent, 0);
  Json& totals = json["totals"];
  totals["pending"] = unsent;
  for (std::size_t state = 0; state < command_state_count; ++state) {
    totals[Bytes{name(static_cast<CommandState>(state))}] = counts[state];
  }
  return json;
}

}  // namespace naru::broker
