// broker/services/erasure/erasure_json.cpp
#include "broker/services/erasure/erasure_json.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

namespace naru::broker {
namespace {

struct ErasureItemText {
  ErasureItem item;
  const char* name;
  const char* reason = nullptr;  // Why it stays; null for what is erased.
};

constexpr auto erasure_item_texts = std::to_array<ErasureItemText>({
    {ErasureItem::records, "records"},
    {ErasureItem::retained_messages, "retained_messages"},
    {ErasureItem::state_values, "state_values"},
    {ErasureItem::commands, "commands"},
    {ErasureItem::command_results, "command_results"},
    {ErasureItem::open_alerts, "open_alerts"},
    {ErasureItem::open_trips, "open_trips"},
    {ErasureItem::tags, "tags"},
    {ErasureItem::left_retained_messages, "retained_messages",
     "nothing proves that they have the erased data; clear them with naru retained clear"},
    {ErasureItem::left_undated_records, "undated_records",
     "they arrived after the range, and their time of measurement is not known; add a state rule "
     "with a time, or erase a longer range"},
    {ErasureItem::left_undated_results, "undated_results",
     "a guard rejected these commands after the range, and the time of its values is not known; "
     "erase a longer range"},
    {ErasureItem::left_unsearched_streams, "unsearched_streams",
     "these streams were too long to search and count; their records with the device's key are "
     "erased, but others about the device can remain"},
    {ErasureItem::left_state_values, "state_values",
     "removing them would change what the device is asked to do; remove the desired values first"},
    {ErasureItem::left_commands, "commands",
     "they are open or still in the session's queue; cancel them and repeat the erasure"},
    {ErasureItem::left_tags, "tags", "a tag has no time; remove it with naru devices tags"},
});

// Adds the places that an erasure does not search.
void add_unsearched_places(const storage::ErasureScope& scope, bool has_https_publishes,
                           Json& left) {
  const auto add = [&](const char* kind, const char* reason) {
    left.push_back(
        {{"kind", kind}, {"count", nullptr}, {"names", Json::array()}, {"reason", reason}});
  };
  if (!scope.any_key)
    add("other_keys", "records that the device has sent under other keys need any_key");
  if (scope.any_key && has_https_publishes)
    add("other_keys",
        "a publish over HTTPS may name no device, as when its certificate does not decide the "
        "client id");
  add("topic_keys",
      "a rule without key stores a publish of the API under its topic; erase that topic as a "
      "device");
  if (!scope.is_whole())
    add("session", "the device keeps its queue, its will and its delayed publishes");
  add("queues", "other clients keep their queued messages until those are delivered");
  add("copies", "sinks' targets, backups and the log keep their copies");
}

}  // namespace

Json erasure_json(const storage::ErasureScope& scope, bool was_known, const ErasureReport& report,
                  bool has_https_publishes) {
  Json erased = Json::object(), left = Json::array();
  for (const auto& [item, name, reason] : erasure_item_texts) {
    const ErasureReport::Entry entry = report.of(item);
    if (reason == nullptr) {
      erased[name] = entry.count;
      was_known = was_known || entry.count != 0;
    } else if (entry.count != 0) {
      left.push_back(
          {{"kind", name}, {"count", entry.count}, {"names", entry.names}, {"reason", reason}});
    }
  }
  add_unsearched_places(scope, has_https_publishes, left);
  return {{"device", scope.device},
          {"known", was_known},
          {"from", scope.is_whole() ? Json{} : Json(scope.from)},
          {"to", scope.is_whole() ? Json{} : Json(scope.to)},
          {"erased", std::move(erased)},
          {"left", std::move(left)}};
}

void add_erasure_json(Json& answer, const Json& other) {
  const auto add = [](Json& sum, const Json& count) {
    sum = sum.get<std::uint64_t>() + count.get<std::uint64_t>();
  };
  if (other.value("known", false)) answer["known"] = true;
  for (const auto& each : answer["erased"].items())
    add(each.value(), other.at("erased").at(each.key()));
  Json& left = answer["left"];
  for (const Json& entry : other.at("left")) {
    if (entry.at("count").is_null()) continue;
    const auto same = std::find_if(left.begin(), left.end(), [&](const Json& each) {
      return each.at("kind") == entry.at("kind");
    });
    if (same == left.end()) {
      left.insert(left.begin(), entry);
      continue;
    }
    add(same->at("count"), entry.at("count"));
    for (const Json& name : entry.at("names")) same->at("names").push_back(name);
  }
}

}  // namespace naru::broker
