// broker/rules/report_fields.cpp
#include "broker/rules/report_fields.hpp"

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/rules/unix_time.hpp"
#include "broker/rules/usual_time.hpp"

namespace naru::broker {

std::optional<TextFault> ReportFields::parse_time(BytesView line, FieldList& fields) {
  uses_usual_time_ = false;
  std::optional<TextFault> fault = parse_whole(line, fields, time_);
  if (time_ && time_->root().op == Expression::Op::constant && time_->root().value.is_null())
    time_.reset();
  return fault;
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

std::optional<TextFault> ReportFields::parse_transient(BytesView line) {
  constexpr std::size_t transient_fields_max = 16;
  FieldList fields;
  ExpressionParser parser{line, fields};
  const auto is_name = [](const JsonStep& step) { return std::holds_alternative<Bytes>(step); };
  for (bool has_more = true; has_more && !parser.fault(); has_more = parser.take(",")) {
    const bool is_field = parser.expression().root().op == Expression::Op::field;
    if (parser.fault()) break;
    if (!is_field || fields.paths().back().empty() ||
        !std::ranges::all_of(fields.paths().back(), is_name))
      parser.fail("expected the name of a field, such as alarm or attributes.alarm");
  }
  parser.end();
  if (!parser.fault() && fields.paths().size() > transient_fields_max)
    parser.fail("at most 16 fields can be transient");
  transient_ = fields.paths();
  return parser.fault();
}

std::optional<double> ReportFields::time_of(Scope& scope, BytesView json) const {
  if (!time_) return uses_usual_time_ ? find_usual_time(json, scope.local_time()) : std::nullopt;
  const Value value = time_->evaluate(scope);
  if (!scope.fault && value.is_null() && scope.odd_field.empty())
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

void ReportFields::add_members(Scope& scope, Bytes& report) const {
  add_position(scope, report);
  std::vector<JsonSpan> found(transient_.size());
  if (transient_.empty() || !scan_json(report, transient_, found)) return;
  null_below_scalars(report, transient_, found);
  Bytes removals = "{}";  // Precede the objects whose earlier members they remove.
  const auto is_uncomputed = [&](const JsonSpan& value) {
    return value.raw.size() == 2 && !scope.odd_field.empty();  // See Selection::Mode::report.
  };
  for (std::size_t i = 0; i < transient_.size(); ++i) {
    const bool replaces = found[i].kind == JsonSpan::Kind::object && !is_uncomputed(found[i]);
    if (!replaces && found[i].kind != JsonSpan::Kind::missing) continue;
    // A state merges the members of objects that have the same name.
    Bytes json = "null";
    for (std::size_t level = transient_[i].size() - 1; level != 0; --level) {
      Bytes object = "{}";
      add_to_object(object, {std::get<Bytes>(transient_[i][level]), std::move(json)});
      json = std::move(object);
    }
    add_to_object(replaces ? removals : report,
                  {std::get<Bytes>(transient_[i].front()), std::move(json)});
  }
  if (removals == "{}") return;
  removals.back() = ',';
  report.replace(report.find('{'), 1, removals);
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
