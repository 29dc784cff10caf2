// broker/api/devices/unknown_names.cpp
#include "broker/api/devices/unknown_names.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/call/fleet_calls.hpp"
#include "broker/fleet/device/device_pattern.hpp"
#include "broker/fleet/device/path_text.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/csv_table.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {
namespace {

// Returns "the field 'a'" or "the tag 'b'" for each place.
std::vector<Bytes> describe_names(const FieldList& fields) {
  std::vector<Bytes> names;
  names.reserve(fields.paths().size() + fields.tags().size());
  for (const JsonPath& path : fields.paths())
    names.push_back("the field " + list_cells({path_text(path)}));
  for (const Bytes& key : fields.tags()) names.push_back("the tag " + list_cells({key}));
  return names;
}

Bytes unknown_name_text(const Bytes& name, const Bytes& pattern, bool is_field) {
  const Bytes devices =
      pattern == "*" ? Bytes{"no device"} : "no device matching " + list_cells({pattern});
  return devices + " has " + name + "; check its spelling" +
         (is_field ? ", and put text in single quotes" : "");
}

// Adds the places of the names that one device has. Either row may be null.
void add_known_names(const FieldList& fields, const Bytes* state_row, const Bytes* tags_row,
                     std::set<std::size_t>& places) {
  const std::size_t paths = fields.paths().size();
  const DeviceTags tags = decode_tags(fields.tags().empty() ? nullptr : tags_row);
  for (std::size_t i = 0; i < fields.tags().size(); ++i) {
    if (tags.find(fields.tags()[i]) != nullptr) places.insert(paths + i);
  }
  const Result<DeviceState> state = decode_state(paths == 0 ? nullptr : state_row);
  if (!state) return;
  for (std::size_t i = 0; i < paths; ++i) {
    Texts texts;
    const JsonSpan value = read_state_field(state->reported.leaves(), fields.paths()[i], texts);
    if (value.kind != JsonSpan::Kind::missing) places.insert(i);
  }
}

LaneVisitor name_finder(Bytes pattern, const Bytes& condition_text) {
  return [pattern = std::move(pattern),
          fields = StateCondition::parse(condition_text).value().fields()](
             ShardCore& /*core*/, LaneState& lane, Json& answer) {
    const DeviceTable& table = lane.devices();
    std::set<std::size_t> places;
    for (const auto& [id, device] : table.devices()) {
      if (places.size() == fields.paths().size() + fields.tags().size()) break;
      if (!matches_device(pattern, id)) continue;
      add_known_names(fields, table.find({DeviceRowKind::state, id}),
                      table.find({DeviceRowKind::tags, id}), places);
    }
    for (const std::size_t place : places) answer["names"].push_back(place);
  };
}

}  // namespace

Answer answer_names_call(Control* control, Json call) {
  return visit_lanes(
      control, call, {{"names", Json::array()}},
      name_finder(call.at("pattern").get<Bytes>(), call.at("condition").get<Bytes>()));
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<std::vector<Bytes>> warn_of_unknown_names(Control* control, Bytes subject,
                                                    Bytes condition, Bytes pattern) {
  // NOLINTEND(performance-unnecessary-value-param)
  std::vector<Bytes> warnings;
  if (condition.empty()) co_return warnings;
  const FieldList fields = StateCondition::parse(condition).value().fields();
  const std::vector<Bytes> names = describe_names(fields);
  const Json call{
      {"op", "select"}, {"pattern", pattern}, {"condition", condition}, {"find_names", true}};
  std::set<std::size_t> known;
  std::size_t lane = 0;
  for (; lane < cluster::lane_count && known.size() < names.size(); ++lane) {
    auto calling = call_leader(control, lane, call, answer_names_call);
    const std::optional<Json> answer = co_await std::move(calling);
    if (!answer || !answer->contains("names")) break;
    for (const Json& place : answer->at("names")) known.insert(place.get<std::size_t>());
  }
  for (std::size_t place = 0; place < names.size(); ++place) {
    if (known.contains(place)) continue;
    const Bytes fault =
        lane == cluster::lane_count
            ? unknown_name_text(names[place], pattern, place < fields.paths().size())
            : names[place] + " was not checked, because a node is unreachable or not upgraded";
    warnings.push_back(Bytes{subject}.append(": ").append(fault));
  }
  co_return warnings;
}

}  // namespace naru::broker
