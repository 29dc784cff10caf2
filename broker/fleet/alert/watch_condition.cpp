// broker/fleet/alert/watch_condition.cpp
#include "broker/fleet/alert/watch_condition.hpp"

#include <algorithm>

#include "broker/fleet/device/state_expression.hpp"

namespace naru::broker {

// NOLINTBEGIN(misc-no-recursion): bounded by expression_nodes_max.
void add_field_places(const Expression::Node& node, std::vector<std::size_t>& places) {
  if (node.op == Expression::Op::field) places.push_back(node.place);
  for (const Expression::Node& each : node.operands) add_field_places(each, places);
}

WatchCondition::Part WatchCondition::split(BytesView text, const Expression::Node& node,
                                           bool is_negated) {
  using enum Expression::Op;
  if (node.op == no) return split(text, node.operands.front(), !is_negated);
  Part part;
  if (node.op == both || node.op == either) {
    part.needs_all = (node.op == both) != is_negated;
    for (const Expression::Node& each : node.operands)
      part.operands.push_back(split(text, each, is_negated));
  } else {
    part.leaf = Expression{text, node};
    part.is_negated = is_negated;
    add_field_places(node, part.fields);
  }
  return part;
}

WatchCondition::Outcome WatchCondition::test_part(const Part& part, DeviceScope& scope,
                                                  std::span<const JsonSpan> values,
                                                  NullValues null_values) {
  if (part.operands.empty()) return test_leaf(part, scope, values, null_values);
  Outcome result = part.needs_all ? Outcome::holds : Outcome::lacks_field;
  for (const Part& each : part.operands) {
    const Outcome outcome = test_part(each, scope, values, null_values);
    if (part.needs_all) {
      result = std::min(result, outcome);
    } else if (outcome != Outcome::lacks_field) {
      result = result == Outcome::lacks_field ? outcome : std::max(result, outcome);
    }
  }
  return result;
}
// NOLINTEND(misc-no-recursion)

WatchCondition::Outcome WatchCondition::test_leaf(const Part& part, DeviceScope& scope,
                                                  std::span<const JsonSpan> values,
                                                  NullValues null_values) {
  const auto reads = [&](JsonSpan::Kind kind) {
    return std::ranges::any_of(part.fields, [&](std::size_t i) { return values[i].kind == kind; });
  };
  const bool lacks_field = reads(JsonSpan::Kind::missing);
  const auto is_unknown = [&](std::size_t i) {
    return values[i].kind == JsonSpan::Kind::null && !null_values[i];
  };
  std::optional<bool> truth = scope.test(part.leaf, values);
  if (!truth && !lacks_field && reads(JsonSpan::Kind::null) &&
      std::ranges::none_of(part.fields, is_unknown)) {
    scope.set_strict(false);
    truth = scope.test(part.leaf, values);
    scope.set_strict(true);
  }
  if (truth) return *truth != part.is_negated ? Outcome::holds : Outcome::fails;
  return lacks_field ? Outcome::lacks_field : Outcome::unknown;
}

WatchCondition::WatchCondition(BytesView text, Expression whole)
    : whole_(std::move(whole)), parts_(split(text, whole_.root(), false)) {}

std::optional<bool> WatchCondition::test(DeviceScope& scope, std::span<const JsonSpan> values,
                                         NullValues null_values) const {
  // The parts agree with every result that the whole has, and cost more.
  const std::optional<bool> truth = scope.test(whole_, values);
  if (truth || scope.fault()) return truth;
  const auto zone = scope.nearest_zone();
  const Outcome outcome = test_part(parts_, scope, values, null_values);
  scope.set_nearest_zone(zone);
  if (outcome != Outcome::holds && outcome != Outcome::fails) return std::nullopt;
  return outcome == Outcome::holds;
}

}  // namespace naru::broker
