// broker/api/devices/unknown_names.cpp
#include "broker/api/devices/unknown_names.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/call/fleet_calls.hpp"
#include "broker/fleet/device/device_pattern.hpp"
#include "broker/fleet/device/path_text.hpp"
#include "broker/fleet/device/state_expression.hpp"
#include "broker/rules/functions.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/csv_table.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {
namespace {

using Node = Expression::Node;
using Op = Expression::Op;

// What a condition expects some device to have.
class Expected {
 public:
  struct Excluded {
    std::size_t name = 0;  // Its place.
    Bytes text;
  };

  explicit Expected(const Bytes& condition_text) {
    const Expression condition = parse_state_expression(condition_text, fields_).value();
    add_excluded(condition.root(), false);
  }

  std::size_t names() const { return fields_.paths().size() + fields_.tags().size(); }
  std::size_t places() const { return names() + excluded_.size(); }
  bool is_field(std::size_t name) const { return name < fields_.paths().size(); }
  const std::vector<Excluded>& excluded() const { return excluded_; }

  // Returns "the field 'a'" or "the tag 'b'".
  Bytes describe(std::size_t name) const {
    return is_field(name)
               ? "the field " + list_cells({path_text(fields_.paths()[name])})
               : "the tag " + list_cells({fields_.tags()[name - fields_.paths().size()]});
  }

  // Adds the places of what one device has. Either row may be null.
  void add_known(const Bytes* state_row, const Bytes* tags_row,
                 std::set<std::size_t>& places) const {
    const std::size_t paths = fields_.paths().size();
    const DeviceTags tags = decode_tags(fields_.tags().empty() ? nullptr : tags_row);
    for (std::size_t i = 0; i < fields_.tags().size(); ++i) {
      if (const Bytes* const value = tags.find(fields_.tags()[i]))
        add_value(paths + i, Value::of(BytesView{*value}), places);
    }
    const Result<DeviceState> state = decode_state(paths == 0 ? nullptr : state_row);
    if (!state) return;
    for (std::size_t i = 0; i < paths; ++i) {
      Texts texts;
      const JsonSpan value = read_state_field(state->reported.leaves(), fields_.paths()[i], texts);
      if (value.kind != JsonSpan::Kind::missing) add_value(i, value_of(value, texts), places);
    }
  }

 private:
  static bool is_text(const Node& node) {
    return node.op == Op::constant && node.value.kind == Value::Kind::text;
  }

  std::optional<std::size_t> name_of(const Node& node) const {
    if (node.op == Op::field) return node.place;
    if (node.function == nullptr || node.function->name != "tag" || !is_text(node.operands.front()))
      return std::nullopt;
    const auto key = std::ranges::find(fields_.tags(), node.operands.front().text);
    return fields_.paths().size() + static_cast<std::size_t>(key - fields_.tags().begin());
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded by expression_nodes_max.
  void add_excluded(const Node& node, bool is_negated) {
    for (const Node& operand : node.operands)
      add_excluded(operand, is_negated != (node.op == Op::no));
    if (is_negated ? node.op != Op::equal && node.op != Op::in : node.op != Op::unequal) return;
    const auto name = name_of(is_text(node.operands[0]) ? node.operands.back() : node.operands[0]);
    for (const Node& operand : node.operands) {
      if (name && is_text(operand) && !operand.text.empty())
        excluded_.push_back({*name, operand.text});
    }
  }

  void add_value(std::size_t name, const Value& value, std::set<std::size_t>& places) const {
    places.insert(name);
    for (std::size_t i = 0; i < excluded_.size(); ++i) {
      if (excluded_[i].name == name && is_equal(value, Value::of(BytesView{excluded_[i].text})))
        places.insert(names() + i);
    }
  }

  FieldList fields_;
  std::vector<Excluded> excluded_;
};

// Returns a sentence for each place that is not known.
std::vector<Bytes> describe_unknown(const Expected& expected, const std::set<std::size_t>& known,
                                    const Bytes& pattern, bool is_complete) {
  const Bytes nobody = pattern == "*" ? Bytes{"no device has "}
                                      : "no device matching " + list_cells({pattern}) + " has ";
  std::vector<Bytes> faults;
  for (std::size_t name = 0; name < expected.names(); ++name) {
    if (known.contains(name)) continue;
    const char* const quotes = expected.is_field(name) ? ", and put text in single quotes" : "";
    faults.push_back(is_complete
                         ? nobody + expected.describe(name) + "; check its spelling" + quotes
                         : expected.describe(name) +
                               " was not checked, because a node is unreachable or not upgraded");
  }
  for (std::size_t i = 0; i < expected.excluded().size() && is_complete; ++i) {
    const auto& [name, text] = expected.excluded()[i];
    if (!known.contains(name) || known.contains(expected.names() + i)) continue;
    faults.push_back(nobody + "the text " + list_cells({text}) + " in " + expected.describe(name) +
                     "; it excludes no device, so check its spelling, case and quotes");
  }
  return faults;
}

LaneVisitor name_finder(Bytes pattern, const Bytes& condition_text) {
  return [pattern = std::move(pattern), expected = Expected{condition_text}](
             ShardCore& /*core*/, LaneState& lane, Json& answer) {
    const DeviceTable& table = lane.devices();
    if (std::ranges::any_of(table.devices() | std::views::values, &DeviceSlot::has_rows))
      answer["has_devices"] = true;
    std::set<std::size_t> places;
    for (const auto& [id, device] : table.devices()) {
      if (places.size() == expected.places()) break;
      if (!matches_device(pattern, id)) continue;
      expected.add_known(table.find({DeviceRowKind::state, id}),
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
  const Expected expected{condition};
  const Json call{
      {"op", "select"}, {"pattern", pattern}, {"condition", condition}, {"find_names", true}};
  std::set<std::size_t> known;
  std::size_t lane = 0;
  bool has_devices = false;
  for (; lane < cluster::lane_count && known.size() < expected.places(); ++lane) {
    auto calling = call_leader(control, lane, call, answer_names_call);
    const std::optional<Json> answer = co_await std::move(calling);
    if (!answer || !answer->contains("names")) break;
    for (const Json& place : answer->at("names")) known.insert(place.get<std::size_t>());
    has_devices = has_devices || answer->contains("has_devices");
  }
  if (lane == cluster::lane_count && !has_devices) co_return warnings;
  for (const Bytes& fault : describe_unknown(expected, known, pattern, lane == cluster::lane_count))
    warnings.push_back(Bytes{subject}.append(": ").append(fault));
  co_return warnings;
}

}  // namespace naru::broker
