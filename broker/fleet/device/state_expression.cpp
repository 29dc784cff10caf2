// broker/fleet/device/state_expression.cpp
#include "broker/fleet/device/state_expression.hpp"

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/functions.hpp"
#include "broker/rules/zone/zone.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t state_expression_bytes_max = 1'024;
constexpr const char* margin_fault = "the margin of in_zone() must be from 0 to 10,000 metres";

const ZoneSet& zones_or_none(const ZoneSet* zones) {
  static const ZoneSet none;
  return zones != nullptr ? *zones : none;
}

// Returns the fault in a constant argument of in_zone() or tag(), or null.
const char* check_device_calls(const Expression::Node& node) {
  using Op = Expression::Op;
  for (const Expression::Node& each : node.operands) {
    if (const char* const fault = check_device_calls(each)) return fault;
  }
  if (node.function == nullptr || !node.function->needs_device) return nullptr;
  const Expression::Node& name = node.operands.front();
  // A field is most often a name without its quotes. It would also let a device choose its zone.
  if (name.op == Op::field || (name.op == Op::constant && name.value.kind != Value::Kind::text))
    return "put the name in single quotes, as in in_zone('depot') or tag('model')";
  if (node.operands.size() == 1) return nullptr;
  const Expression::Node& margin = node.operands.back();
  const bool fits = margin.value.is_number() && margin.value.number() <= zone_margin_m_max;
  return margin.op == Op::minus || (margin.op == Op::constant && !fits) ? margin_fault : nullptr;
}

}  // namespace

Result<Expression> parse_state_expression(BytesView text, FieldList& fields) {
  const auto fail = [](const Bytes& why) { return Error{Errc::invalid, why}; };
  if (text.size() > state_expression_bytes_max) return fail("it is longer than 1,024 bytes");
  fields.allow_device_functions();
  ExpressionParser parser{text, fields};
  Expression expression = parser.expression();
  parser.end();
  if (const auto& fault = parser.fault()) return fail(fault->text);
  if (fields.fault_in_sink()) return fail("it can read only the state and client_id");
  if (const char* const fault = check_device_calls(expression.root())) return fail(fault);
  return expression;
}

Bytes check_zone_references(const FieldList& fields, const ZoneSet* zones) {
  for (const Bytes& reference : fields.zones()) {
    if (Bytes fault = zones_or_none(zones).check_reference(reference); !fault.empty()) return fault;
  }
  return {};
}

JsonSpan read_state_field(const StateLeaves& leaves, const JsonPath& path, Texts& texts) {
  Bytes names;
  auto first = leaves.begin();
  for (auto step = path.begin(); step != path.end(); ++step) {
    const Bytes* const name = std::get_if<Bytes>(&*step);
    if (name == nullptr) return {};
    names.append(*name).push_back('\0');
    first = std::ranges::lower_bound(first, leaves.end(), names, {}, &StateLeaf::path);
    if (first == leaves.end() || !first->path.starts_with(names)) return {};
    if (first->path.size() != names.size()) continue;
    if (first->value.empty()) return {};
    if (step + 1 == path.end()) return {kind_of_json(first->value[0]), first->value};
    return json_value_at(first->value, JsonPath(step + 1, path.end()));
  }
  const auto last = std::find_if(
      first, leaves.end(), [&](const StateLeaf& each) { return !each.path.starts_with(names); });
  Bytes& object = texts.make();
  object = values_json(StateLeaves(first, last));
  return json_value_at(object, path);
}

DeviceScope::DeviceScope(BytesView device, const ConditionContext& context,
                         std::optional<GeoPoint> position, bool is_strict)
    : context_(context), position_(position), is_strict_(is_strict) {
  message_.sender = device;
}

Value DeviceScope::evaluate(const Expression& expression, std::span<const JsonSpan> values) {
  Scope scope{message_, values, texts_};
  scope.is_strict = is_strict_;
  scope.device = this;
  nearest_.reset();
  const Value value = expression.evaluate(scope);
  fault_ = std::move(scope.fault);
  return fault_ ? Value{} : value;
}

std::optional<bool> DeviceScope::test(const Expression& expression,
                                      std::span<const JsonSpan> values) {
  const Value value = evaluate(expression, values);
  return value.kind == Value::Kind::boolean ? std::optional{value.truth} : std::nullopt;
}

Value DeviceScope::in_zone(Scope& scope, BytesView reference, std::optional<double> margin_m) {
  if (margin_m && (*margin_m < 0 || *margin_m > zone_margin_m_max)) scope.fail(margin_fault);
  if (!position_ || scope.fault) return {};
  auto lookup = std::ranges::find_if(lookups_, [&](const Lookup& each) {
    return each.reference == reference && each.margin_m == margin_m;
  });
  if (lookup == lookups_.end()) {
    const ZoneSet& zones = zones_or_none(context_.zones);
    BytesView feature;
    const std::optional<ZoneSide> side = zones.locate(reference, *position_, margin_m, &feature);
    if (!side) {
      scope.fail(zones.check_reference(reference));
      return {};
    }
    if (lookups_.size() == lookups_.capacity()) lookups_.pop_back();
    lookup = lookups_.insert(lookups_.end(), {reference, margin_m, *side, feature});
  }
  if (!nearest_ || lookup->side < nearest_->side) nearest_ = *lookup;
  return lookup->side == ZoneSide::in_margin ? Value{}
                                             : Value::of(lookup->side == ZoneSide::inside);
}

Value DeviceScope::tag(BytesView key) {
  if (!tags_) tags_ = decode_tags(context_.tags_row);
  const Bytes* const text = tags_->find(key);
  if (text == nullptr) return {};
  Value value = Value::of(BytesView{*text});
  value.is_cell = true;  // So that `speed > tag('limit')` works.
  return value;
}

}  // namespace naru::broker
