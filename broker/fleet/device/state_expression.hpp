// broker/fleet/device/state_expression.hpp
//
// Expressions about one device, which can read its state and id and call in_zone() and tag().
// DeviceScope evaluates any number of them on values that the caller has read once.
//
// No IO. A DeviceScope lives on one thread, and all that it is given must outlive it.
#pragma once

#include <boost/container/static_vector.hpp>

#include "broker/fleet/device/device_tags.hpp"
#include "broker/fleet/device/fix_filter.hpp"
#include "broker/rules/expression.hpp"
#include "broker/rules/zone/geo_point.hpp"

namespace naru::broker {

class ZoneSet;
enum class ZoneSide : std::uint8_t;

// What an expression knows besides the reported state. Each may be null.
struct ConditionContext {
  const ZoneSet* zones = nullptr;
  const Bytes* tags_row = nullptr;
  const FixFilter* fixes = nullptr;
  WallMillis now = FixFilter::any_later_time;
  WallMillis reported_at = 0;  // As DeviceState::last_report_at().

  std::optional<CurrentFix> current_fix(const StateLeaves& reported) const {
    return fixes != nullptr ? fixes->current(reported, now) : find_current_fix(reported);
  }
};

// Adds what the expression reads to `fields`. Expressions may share a list of up to scan_paths_max
// paths.
Result<Expression> parse_state_expression(BytesView text, FieldList& fields);
// Returns why a zone that the expressions name is unknown, or an empty string.
Bytes check_zone_references(const FieldList& fields, const ZoneSet* zones);

// Returns the value at the path. It points into the leaves, or into `texts` if it is an object.
JsonSpan read_state_field(const StateLeaves& leaves, const JsonPath& path, Texts& texts);

class DeviceScope final : private DeviceLookups {
 public:
  // `position` is needed only if FieldList::reads_position(). See Scope::is_strict.
  DeviceScope(BytesView device, const ConditionContext& context, std::optional<GeoPoint> position,
              bool is_strict = false);

  void set_strict(bool is_strict) { is_strict_ = is_strict; }
  void set_tags(DeviceTags tags) { tags_ = std::move(tags); }  // In place of the context's.
  // Sets the value of received_at(), which is 0 otherwise.
  void set_time(WallMillis time) { message_.stamp.received_at = time; }

  // `values` has one element for each path of the expression's FieldList. A fault gives null.
  Value evaluate(const Expression& expression, std::span<const JsonSpan> values);
  // Returns nothing unless the value is true or false.
  std::optional<bool> test(const Expression& expression, std::span<const JsonSpan> values);
  const std::optional<Bytes>& fault() const { return fault_; }  // Of the last evaluation.
  // Gives payload_hex() and payload_base64() the state as JSON.
  void set_payload(BytesView json) { message_.payload = json; }

  // The first call of in_zone() in the last evaluation that has found the device inside, or else
  // the nearest one. Empty if there was no call with a position.
  struct Lookup {
    BytesView reference;
    std::optional<double> margin_m;
    ZoneSide side;
    BytesView feature;  // The name of the feature that the device is in. Can be empty.
  };
  const std::optional<Lookup>& nearest_zone() const { return nearest_; }
  void set_nearest_zone(const std::optional<Lookup>& zone) { nearest_ = zone; }

 private:
  Value in_zone(Scope& scope, BytesView reference, std::optional<double> margin_m) override;
  Value tag(BytesView key) override;

  ConditionContext context_;
  std::optional<GeoPoint> position_;
  bool is_strict_;
  storage::MessageView message_;
  Texts texts_;
  std::optional<Bytes> fault_;
  std::optional<DeviceTags> tags_;                      // Decoded at the first call of tag().
  boost::container::static_vector<Lookup, 8> lookups_;  // Conditions often share a zone.
  std::optional<Lookup> nearest_;
};

}  // namespace naru::broker
