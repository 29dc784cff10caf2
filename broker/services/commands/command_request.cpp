#include "broker/services/commands/command_request.hpp"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/fleet/device/state_condition.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/net/http/json_fields.hpp"
#include "broker/session/command/ledger.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/json/exact_json.hpp"
#include "storage/base/features_6.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

bool fits_one_level(BytesView text, std::size_t most) {
  return !text.empty() && text.size() <= most && mqtt::valid_utf8(text) &&
         text.find_first_of("/+#") == BytesView::npos;
}

constexpr auto command_members = std::to_array<std::string_view>(
    {"name", "payload", "expires_s", "id", "group", "guard", "if_offline"});

Error invalid(Bytes text) { return {Errc::invalid, std::move(text)}; }

Result<CommandGuard> parse_guard(const Json& guard, std::uint64_t default_age_s) {
  JsonFields fields{dump(guard), "condition max_age_s any_age wait for_s",
                    R"({"condition":"speed = 0","max_age_s":10})"};
  const bool accepts_any_age = fields.flag("any_age").value_or(false);
  const auto age_s = fields.number("max_age_s", 1, command_expiry_s_max);
  const CommandGuard parsed{
      fields.text("condition").value_or(""), age_s.value_or(accepts_any_age ? 0 : default_age_s),
      fields.flag("wait").value_or(false), fields.number("for_s", 1, 86'400).value_or(0)};
  fields.require(!accepts_any_age || (!age_s && !parsed.waits && parsed.for_s == 0),
                 "any_age cannot be combined with max_age_s, wait or for_s");
  const auto condition = StateCondition::parse(parsed.condition);
  fields.require(condition.has_value(), condition ? "" : "condition: " + condition.error().text);
  fields.require(parsed.for_s == 0 || parsed.waits, "for_s needs wait");
  fields.require(parsed.for_s == 0 || !condition || !condition->fields().paths().empty() ||
                     condition->fields().reads_position(),
                 "for_s needs a condition that reads a reported value or the position");
  // Each sample would cost a copy of the state.
  fields.require(
      parsed.for_s == 0 || !condition ||
          std::ranges::count(condition->fields().paths(), JsonPath{}) == 0,
      "for_s needs a condition that names its values, and does not read the whole state");
  if (const auto& error = fields.error()) return invalid("guard: " + error->text);
  return parsed;
}

Result<OfflineChoice> parse_offline_choice(const Json& word) {
  for (std::size_t number = 0; number < offline_choice_names.size(); ++number) {
    if (word.is_string() && word.get_ref<const Bytes&>() == offline_choice_names.at(number))
      return static_cast<OfflineChoice>(number);
  }
  return invalid("if_offline must be notify, wait or fail, or be omitted");
}

}  // namespace

Bytes new_command_id() { return encode_hex(random_bytes(16)); }

NewCommand new_command(const CommandRequest& request, const CommandSender& sender, WallMillis wall,
                       StoreMillis now) {
  std::uint64_t lifetime = request.expires_s * 1000;
  if (sender.ends_at != 0) lifetime = std::min(lifetime, std::max(sender.ends_at, wall) - wall);
  return {{},
          request.id,
          request.name,
          request.payload,
          request.group,
          wall + lifetime,
          now + lifetime,
          request.guard,
          sender,
          request.if_offline};
}

Result<void> check_format(const CommandRequest& request, FormatVersion version) {
  return request.if_offline ? require_feature(version, feature::undelivered_events)
                            : Result<void>{};
}

Result<void> check_device(BytesView device) {
  if (fits_one_level(device, limits::client_id_bytes)) return {};
  return invalid("'" + Bytes{device.substr(0, 80)} +
                 "' is not a valid device id: commands go to client " + "ids of 1 to " +
                 std::to_string(limits::client_id_bytes) +
                 " bytes of UTF-8 without '/', '+' and '#'");
}

Result<void> check_command_id(BytesView id) {
  // HTTP clients remove these two segments from a path.
  if (id == "." || id == "..")
    return invalid("id must not be '.' or '..', which no URL can address");
  if (fits_one_level(id, command_id_max)) return {};
  return invalid("id must be 1 to " + std::to_string(command_id_max) +
                 " bytes of UTF-8 without '/', '+' and '#', or be omitted");
}

Result<CommandRequest> parse_command(BytesView body, std::uint64_t default_age_s) {
  const auto json = parse_json(body);
  if (!json || !json->is_object()) {
    return invalid("the body must be a JSON object, nested at most " +
                   std::to_string(json_depth_max) + R"( levels, such as {"name":"unlock"})");
  }
  for (const auto& [member, value] : json->items()) {
    if (std::ranges::find(command_members, member) == command_members.end()) {
      return invalid("unknown command field '" + member.substr(0, 80) +
                     "'; the fields are name, payload, expires_s, id, group, guard and if_offline");
    }
  }
  CommandRequest command;
  const auto name = json->find("name");
  if (name != json->end() && name->is_string()) command.name = name->get<Bytes>();
  if (command.name.empty() || command.name.size() > command_name_max) {
    return invalid("name must be a string of 1 to " + std::to_string(command_name_max) + " bytes");
  }
  const auto payload = json->find("payload");
  command.payload = payload != json->end() ? dump(*payload) : "null";
  const auto expires = json->find("expires_s");
  if (expires != json->end()) {
    command.expires_s = as_whole_number(*expires).value_or(0);
    if (command.expires_s == 0 || command.expires_s > command_expiry_s_max) {
      return invalid("expires_s must be a whole number of seconds from 1 to " +
                     std::to_string(command_expiry_s_max));
    }
  }
  const auto id = json->find("id");
  if (id != json->end() && !id->is_null()) {
    if (id->is_string()) command.id = id->get<Bytes>();
    if (const auto checked = check_command_id(command.id); !checked) return checked.error();
  }
  const auto group = json->find("group");
  if (group != json->end() && !group->is_null()) {
    if (group->is_string()) command.group = group->get<Bytes>();
    if (command.group.empty() || command.group.size() > command_group_max) {
      return invalid("group must be a string of 1 to " + std::to_string(command_group_max) +
                     " bytes, or be omitted");
    }
  }
  if (const auto guard = json->find("guard"); guard != json->end() && !guard->is_null()) {
    auto parsed = parse_guard(*guard, default_age_s);
    if (!parsed) return parsed.error();
    command.guard = std::move(*parsed);
  }
  if (const auto word = json->find("if_offline"); word != json->end() && !word->is_null()) {
    const auto choice = parse_offline_choice(*word);
    if (!choice) return choice.error();
    command.if_offline = *choice;
  }
  return command;
}

void to_stored_form(Json& command, const CommandRequest& parsed) {
  if (!parsed.if_offline) command.erase("if_offline");  // It may be null.
  if (!parsed.guard) return;
  Json& guard = command["guard"];
  guard.erase("any_age");
  guard["max_age_s"] = parsed.guard->max_age_s;
  if (parsed.guard->max_age_s == 0) guard.erase("max_age_s");
}

void add_sender(Json& json, const CommandSender& sender, BytesView id) {
  if (!sender.name.empty()) json["sender"] = sender.name;
  if (!sender.token_id.empty()) json["token_id"] = sender.token_id;
  if (const BytesView chosen = chosen_id(sender, id); !chosen.empty()) json["chosen_id"] = chosen;
}

Json command_json(const storage::CommandRow& row, const CommandSender& sender,
                  CommandReason reason) {
  // Devices choose what their result is; what is no JSON for us is told as text.
  const auto value_of = [](const Bytes& text) {
    if (text.empty()) return Json(nullptr);
    auto value = parse_json(text);
    return value ? std::move(*value) : Json(text);
  };
  Json json;
  json["id"] = row.id;
  json["device"] = row.device;
  json["name"] = row.name;
  json["payload"] = value_of(row.payload);
  json["group"] = row.group.empty() ? Json(nullptr) : Json(row.group);
  json["state"] = name(state_of(row));
  json["version"] = row.steps.size();
  json["created_at"] = row.created_at;
  json["expires_at"] = row.expires_wall;
  Json& states = json["states"] = Json::array();
  std::optional<CommandState> previous;
  for (const storage::CommandStep& step : row.steps) {
    if (std::exchange(previous, step.state) == step.state) continue;  // A report of progress.
    Json& state = states.emplace_back();
    state["state"] = name(step.state);
    state["at"] = step.at;
  }
  json["result"] = value_of(row.result);
  if (reason != CommandReason::none) {
    json["reason_code"] = name(reason);
    if (!has_ended(state_of(row))) json["queued_reason"] = sentence(reason);
  }
  add_sender(json, sender, row.id);
  return json;
}

}  // namespace naru::broker
