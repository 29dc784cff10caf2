// broker/rules/report_fields.cpp
#include "broker/rules/report_fields.hpp"

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/rules/unix_time.hpp"

namespace naru::broker {

std::optional<TextFault> ReportFields::parse_time(BytesView line, FieldList& fields) {
  return parse_whole(line, fields, time_);
}

std::optional<TextFault> ReportFields::parse_position(BytesView line, FieldList& fields) {
  ExpressionParser parser{line, fields};
  Expression first = parser.expression();
  const bool is_pair = parser.take(",");
  position_.add(is_pair ? "lat" : "latlng", std::move(first));
  if (is_pair) position_.add("lon", parser.expression());
  parser.end();
  return parser.fault();
}

std::optional<double> ReportFields::time_of(Scope& scope) const {
  const Value value = time_ ? time_->evaluate(scope) : Value{};
  if (time_ && !scope.fault && value.is_null() && scope.odd_field.empty())
    scope.odd_field = "the time " + Bytes{time_->text()} + " is missing";
  if (scope.fault || value.is_null()) return std::nullopt;
  const std::optional<double> millis = unix_millis_of(value, scope.local_time());
  if (!millis) scope.fail("time is not a Unix or ISO 8601 time");
  if (millis > static_cast<double>(scope.message.stamp.received_at + clock_tolerance) &&
      scope.odd_field.empty())
    scope.odd_field = "the time is in the future; check the clock and time_zone";
  return millis;
}

void ReportFields::add_position(Scope& scope, Bytes& report) const {
  if (position_.empty()) return;
  Bytes position = position_.make(scope, Selection::Mode::report);
  if (position != "{}") add_to_object(report, {Bytes{own_position_name}, std::move(position)});
}

void null_below_scalars(BytesView json, std::span<const JsonPath> paths,
                        std::span<JsonSpan> found) {
  using Kind = JsonSpan::Kind;
  for (std::size_t i = 0; i < paths.size(); ++i) {
    if (found[i].kind != Kind::missing || paths[i].size() < 2) continue;
    std::vector<JsonPath> parents;
    for (auto end = paths[i].begin() + 1; end != paths[i].end(); ++end)
      parents.emplace_back(paths[i].begin(), end);
    std::vector<JsonSpan> values(parents.size());
    scan_json(json, parents, values);
    for (const JsonSpan& each : values) {
      if (each.kind != Kind::missing && each.kind != Kind::object && each.kind != Kind::array)
        found[i] = {Kind::null, "null"};
    }
  }
}

}  // namespace naru::broker
