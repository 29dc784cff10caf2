// broker/fleet/alert/watch_condition.hpp
//
// WatchCondition is a condition of an alert or a trip. Each of the parts that `and`, `or` and `not`
// join is decided by the fields that it reads:
// - A comparison with a field that was never reported, or that has another type, is null.
// - So is one with a null that the device has reported, unless NullValues has the field. That null
//   is a value, as in a rule.
// - An alternative that is null for lack of a field is left out. It has never held, so it must not
//   keep an alert open that another alternative has raised.
//
// No IO. Immutable.
#pragma once

#include <bitset>

#include "broker/rules/expression.hpp"

namespace naru::broker {

class DeviceScope;

// By the place of a field: set if its reported null is a value.
using NullValues = std::bitset<scan_paths_max>;

class WatchCondition {
 public:
  // `whole` was parsed from `text`.
  WatchCondition(BytesView text, Expression whole);

  // Returns nothing if the result is null. Afterwards the scope's nearest_zone() is the whole
  // condition's. REQUIRES: the scope is strict.
  std::optional<bool> test(DeviceScope& scope, std::span<const JsonSpan> values,
                           NullValues null_values) const;

 private:
  enum class Outcome : std::uint8_t { fails, lacks_field, unknown, holds };

  // Either `operands` or a `leaf`. Each `not` is moved down to the leaves.
  struct Part {
    std::vector<Part> operands;
    bool needs_all = false;
    Expression leaf;
    bool is_negated = false;
    std::vector<std::size_t> fields;  // The places of those that the leaf reads.
  };

  static Part split(BytesView text, const Expression::Node& node, bool is_negated);
  static Outcome test_part(const Part& part, DeviceScope& scope, std::span<const JsonSpan> values,
                           NullValues null_values);
  static Outcome test_leaf(const Part& part, DeviceScope& scope, std::span<const JsonSpan> values,
                           NullValues null_values);

  Expression whole_;
  Part parts_;
};

// Appends the places of the fields that the node reads.
void add_field_places(const Expression::Node& node, std::vector<std::size_t>& places);

}  // namespace naru::broker
