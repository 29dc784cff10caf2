// broker/services/campaigns/rollout_request.cpp
#include "broker/services/campaigns/rollout_request.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <nlohmann/json.hpp>

#include "broker/services/campaigns/campaign_progress.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/text/json/exact_json.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t day_seconds = 86'400, firmware_expires_s = 7 * day_seconds;
// Longer than a red light, a barrier or a drive-through keeps a car standing.
constexpr std::uint64_t firmware_guard_for_s = 300;

void read_stage_sizes(JsonFields& fields, const Json& list, RolloutPlan& plan) {
  constexpr BytesView usage =
      R"(stages must list 1 to 16 growing shares or numbers of devices, such as [5,"10%","100%"])";
  fields.require(list.is_array() && !list.empty() && list.size() <= rollout_stages_max, usage);
  if (fields.error()) return;
  for (const Json& each : list) {
    const auto size = parse_stage_size(each.is_string() ? each.get<Bytes>() : dump(each));
    const auto is_not_smaller = [&](const StageSize& earlier) {
      return earlier.is_share == size->is_share && earlier.amount >= size->amount;
    };
    if (!size || std::ranges::any_of(plan.sizes, is_not_smaller))
      return fields.require(false, usage);
    plan.sizes.push_back(*size);
  }
  // The devices beyond a last stage of 50% would get the command too, which nobody expects.
  const StageSize& last = plan.sizes.back();
  fields.require(last.is_share && last.amount == parse_stage_size("100%").value_or(last).amount,
                 "the last of stages must be 100%; to reach fewer devices, select fewer");
}

// A car that drives just now should get the update later, and one that stands should have parked.
// The parser of commands refuses what is wrong with the guard.
void add_guard_defaults(Json& guard) {
  if (!guard.contains("wait")) guard["wait"] = true;
  if (const auto given = guard.find("for_s"); given != guard.end() && !given->is_null()) {
    if (as_whole_number(*given) == 0) guard.erase(given);
    return;
  }
  const Json text = guard.value("condition", Json{});
  const auto condition = StateCondition::parse(text.is_string() ? text.get<Bytes>() : Bytes{});
  const bool reads_reports =
      condition && (!condition->fields().paths().empty() || condition->fields().reads_position());
  if (reads_reports && guard.at("wait") == Json(true)) guard["for_s"] = firmware_guard_for_s;
}

void read_firmware(JsonFields& outer, const Json& object, CampaignRequest& request) {
  JsonFields fields{dump(object), "name version", R"({"name":"gateway","version":"1.4.2"})"};
  const FirmwareImage image{fields.text("name").value_or(""), fields.text("version").value_or("")};
  fields.require(is_firmware_word(image.name) && is_firmware_word(image.version),
                 "it needs the name and version of a file; see naru firmware list");
  if (const auto& error = fields.error()) return outer.require(false, "firmware: " + error->text);
  const Json* const given = outer.find("command");
  Json command = given != nullptr ? *given : Json::object();
  JsonFields limited{dump(command), "name expires_s guard if_offline", R"({"expires_s":86400})"};
  limited.require(limited.text("name").value_or(Bytes{firmware_command}) == firmware_command,
                  "name must be naru-firmware, or be omitted");
  if (const auto& error = limited.error())
    return outer.require(false, "command, with firmware: " + error->text);
  command["name"] = firmware_command;
  command["group"] = Bytes{firmware_command} + ':' + image.name;
  if (!command.contains("expires_s")) command["expires_s"] = firmware_expires_s;
  if (const auto guard = command.find("guard"); guard != command.end() && guard->is_object())
    add_guard_defaults(*guard);
  request.plan.command = dump(command);
  set_firmware_payload(request.plan, image);
  request.firmware = image;
}

Json stage_json(RolloutStage stage, bool is_stopped) {
  if (is_stopped)
    stage.counts[RolloutHealth::skipped] += std::exchange(stage.counts[RolloutHealth::pending], 0);
  Json json{{"devices", stage.end - stage.first},
            {"opened_at", stage.opened_at == 0 ? Json{} : Json(stage.opened_at)}};
  for (std::size_t health = 0; health < rollout_health_names.size(); ++health)
    json[Bytes{rollout_health_names[health]}] = stage.counts.by_health[health];
  return json;
}

}  // namespace

void read_rollout_fields(JsonFields& fields, CampaignRequest& request) {
  const auto has = [&fields](const char* name) { return fields.find(name) != nullptr; };
  if (std::ranges::none_of(std::array{"firmware", "stages", "soak_s", "healthy", "report_within_s",
                                      "enough_percent", "pause_percent"},
                           has))
    return;
  RolloutPlan& plan = request.rollout.emplace();
  if (const Json* const list = fields.find("stages")) read_stage_sizes(fields, *list, plan);
  plan.soak_s = fields.number("soak_s", 0, 30 * day_seconds).value_or(0);
  plan.report_within_s =
      fields.number("report_within_s", 1, 30 * day_seconds).value_or(plan.report_within_s);
  plan.enough_percent = fields.number("enough_percent", 1, 100).value_or(plan.enough_percent);
  // A pause would leave the other devices of a rollback on their bad version.
  if (has("reached_by") && !has("stages")) plan.pause_percent = 100;
  plan.pause_percent = fields.number("pause_percent", 1, 100).value_or(plan.pause_percent);
  if (const Json* const firmware = fields.find("firmware"))
    read_firmware(fields, *firmware, request);
  const std::optional<Bytes> healthy = fields.text("healthy");
  if (!healthy) return;
  plan.healthy = *healthy;
  // Double quotes name a field, but around the file's own version they can only mean a text.
  if (request.firmware) {
    const Bytes& version = request.firmware->version;
    boost::algorithm::replace_all(plan.healthy, '"' + version + '"', '\'' + version + '\'');
  }
  const auto rule = HealthRule::parse(plan.healthy, 0);
  fields.require(rule.has_value(), rule ? "" : "healthy: " + rule.error().text);
  fields.require(!healthy->empty(), "healthy is empty; give a condition, or omit it");
}

void set_firmware_payload(CampaignPlan& plan, const FirmwareImage& image) {
  Json command = parse_json(plan.command).value_or(Json::object());
  command["payload"] = parse_json(firmware_payload(image)).value_or(Json{});
  plan.command = dump(command);
}

std::optional<FirmwareImage> firmware_of(const CampaignPlan& plan) {
  const auto command = parse_command(plan.command);
  if (!command || command->name != firmware_command) return std::nullopt;
  return parse_firmware_payload(command->payload);
}

Json rollout_json(const Campaign& campaign, WallMillis now) {
  if (!campaign.rollout) return nullptr;
  const Rollout& rollout = *campaign.rollout;
  const RolloutPlan& plan = rollout.plan;
  const bool is_running = campaign.stage == Campaign::Stage::running;
  const Bytes reason = is_running && rollout.is_valid()
                           ? rollout.explain(picks_devices(campaign), now)
                           : rollout.halt_reason;
  const bool soaks = is_running && rollout.soaks_since != 0;
  Json json{{"stage", rollout.open + 1},
            {"stages", Json::array()},
            {"reason", reason.empty() ? Json{} : Json(reason)},
            {"soak_until", soaks ? Json(rollout.soak_end()) : Json{}},
            {"soak_s", plan.soak_s},
            {"healthy", plan.healthy.empty() ? Json{} : Json(plan.healthy)},
            {"report_within_s", plan.report_within_s},
            {"enough_percent", plan.enough_percent},
            {"pause_percent", plan.pause_percent}};
  for (const RolloutStage& stage : rollout.stages)
    json["stages"].push_back(stage_json(stage, campaign.is_stopped()));
  return json;
}

}  // namespace naru::broker
