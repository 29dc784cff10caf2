// broker/rules/report_fields.hpp
//
// ReportFields is the `time`, the `position` and the `transient` fields of a rule with `to $state`.
//
// No IO. It never changes once it is made, so any thread may use it.
#pragma once

#include "broker/rules/selection.hpp"

namespace naru::broker {

class ReportFields {
 public:
  std::optional<TextFault> parse_time(BytesView line, FieldList& fields);
  std::optional<TextFault> parse_position(BytesView line, FieldList& fields);
  std::optional<TextFault> parse_transient(BytesView line);

  bool has_time() const { return time_.has_value(); }  // An expression other than `null`.
  bool has_position() const { return !position_.empty(); }
  const std::vector<JsonPath>& transient() const { return transient_; }  // Without indexes.
  bool adds_members() const { return has_position() || !transient_.empty(); }
  // Call for a rule with `to $state`, before parse_time().
  void use_usual_time() { uses_usual_time_ = true; }
  // Returns Unix milliseconds, or nothing if the time is null or scope.fault is set. `json` is the
  // message, or its sample.
  std::optional<double> time_of(Scope& scope, BytesView json) const;
  // Adds own_position_name unless the message lacks the position. REQUIRES: a JSON object.
  void add_position(Scope& scope, Bytes& report) const;
  // Does that, and adds null for each transient field that the report lacks.
  void add_members(Scope& scope, Bytes& report) const;

 private:
  std::optional<Expression> time_;
  bool uses_usual_time_ = false;  // Cleared by any `time`.
  Selection position_;
  std::vector<JsonPath> transient_;
};

// `gps.speed` is not just missing from {"gps": null}, so a state must not keep it. Makes such
// fields null. REQUIRES: `found` is the result of scanning `json`.
void null_below_scalars(BytesView json, std::span<const JsonPath> paths, std::span<JsonSpan> found);

}  // namespace naru::broker
