// broker/fleet/alert/alert_set.cpp
#include "broker/fleet/alert/alert_set.hpp"

#include <algorithm>
#include <boost/algorithm/string/predicate.hpp>
#include <boost/crc.hpp>

#include "broker/fleet/device/state_expression.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/invariant.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t alert_duration_ms_max = 366ULL * 24 * 3'600'000;
constexpr std::uint64_t trip_silent_ms_default = 900'000;

Error invalid_definition(Bytes text) { return {Errc::invalid, std::move(text)}; }

std::uint64_t definition_id(BytesView encoded) {
  boost::crc_optimal<64, 0x42f0e1eba9ea3693> crc;  // ECMA-182.
  crc.process_bytes(encoded.data(), encoded.size());
  return crc.checksum();
}

bool can_be_boolean(const Expression::Node& node) {
  using enum Expression::Op;
  if (node.op == constant) return node.value.kind == Value::Kind::boolean;
  constexpr std::array others{client_id, minus, plus, less, times, over, rest};
  return std::ranges::count(others, node.op) == 0;
}

}  // namespace

bool CompiledDefinition::applies_to(BytesView device) const {
  return match.empty() || matches_device(match, device);
}

Result<std::shared_ptr<const AlertSet>> AlertSet::compile(std::span<const AlertDefinition> alerts,
                                                          std::span<const TripDefinition> trips,
                                                          std::vector<Bytes> unloaded,
                                                          AlertSemantics semantics) {
  if (alerts.size() > alerts_max) return invalid_definition("at most 256 alerts can be defined");
  if (trips.size() > trips_max) return invalid_definition("at most 16 trips can be defined");
  AlertSet set;
  set.unloaded_ = std::move(unloaded);
  set.semantics_ = std::move(semantics);
  for (const AlertDefinition& each : alerts) {
    if (const Result<void> added = set.add(each); !added)
      return invalid_definition("alert " + each.name + ": " + added.error().text);
  }
  for (const TripDefinition& each : trips) {
    if (const Result<void> added = set.add(each); !added)
      return invalid_definition("trip " + each.name + ": " + added.error().text);
  }
  for (auto* const list : {&set.alerts_, &set.trips_}) {
    std::ranges::sort(*list, {}, &CompiledDefinition::name);
    const auto twice = std::ranges::adjacent_find(*list, {}, &CompiledDefinition::name);
    if (twice != list->end()) return invalid_definition(twice->name + " is defined twice");
  }
  return std::make_shared<const AlertSet>(std::move(set));
}

Result<void> AlertSet::add(const AlertDefinition& alert) {
  if (alert.silent_ms == 0) {
    if (alert.when.empty()) return invalid_definition("it needs when or silent");
    if (!alert.signal.empty()) return invalid_definition("signal needs silent");
  } else if (!alert.clear.empty() || alert.for_ms != 0) {
    return invalid_definition(
        "silent cannot be combined with clear or for; the next report clears the alert");
  }
  CompiledDefinition& added = alerts_.emplace_back();
  added = {.name = alert.name,
           .match = alert.match,
           .for_ms = alert.for_ms,
           .silent_ms = alert.silent_ms,
           .each_feature = alert.each_feature};
  has_silence_ = has_silence_ || alert.silent_ms != 0;
  Result<void> parsed = parse(added, alert.tags, {"when", alert.when}, {"clear", alert.clear},
                              {"signal", alert.signal});
  if (added.value && added.value->root().op != Expression::Op::field)
    return invalid_definition("signal must be the name of one field, such as gps.lat");
  if (parsed && alert.each_feature && (!added.reads_position || alert.silent_ms != 0))
    return invalid_definition("each_feature needs a when with in_zone(), and no silent");
  return parsed;
}

Result<void> AlertSet::add(const TripDefinition& trip) {
  if (trip.begin.empty()) return invalid_definition("it needs begin, such as speed > 5");
  CompiledDefinition& added = trips_.emplace_back();
  added = {.name = trip.name, .match = trip.match, .for_ms = trip.for_ms, .is_trip = true};
  reads_position_ = true;
  const BytesView speed = trip.speed.empty() ? BytesView{"speed"} : trip.speed;
  Result<void> parsed = parse(added, trip.tags, {"begin", trip.begin}, {"end", trip.end},
                              {"speed", speed}, {"odometer", trip.odometer});
  if (!parsed) return parsed;
  // After the id is made, because stored trips have ids without it.
  const std::uint64_t silent_ms = trip.silent_ms.value_or(default_silent_ms(added));
  added.silent_ms = silent_ms == 0 ? 0 : std::max(silent_ms, trip.for_ms);
  return {};
}

// A tracker that loses its fix or its network leaves its last speed in the state, so a trip that
// waits for a low speed would never end. Other values, such as the ignition, can be reported only
// when they change. The option `speed` is often omitted, so a field's name also shows a speed.
std::uint64_t AlertSet::default_silent_ms(const CompiledDefinition& trip) const {
  const auto is_speed = [&](std::size_t input) {
    return std::ranges::count(trip.value_inputs, input) != 0 ||
           boost::algorithm::icontains(inputs_[input].label, "speed");
  };
  const bool reads_speed =
      std::ranges::any_of(std::span{trip.inputs}.first(trip.condition_inputs), is_speed);
  return reads_speed ? trip_silent_ms_default : 0;
}

// A reported null is a value for a trip. For an alert it is unknown, except in a transient field,
// where a rule reports it to say that the field is absent.
NullValues AlertSet::find_null_values(const CompiledDefinition& definition) const {
  NullValues values;
  NARU_INVARIANT(definition.condition_inputs <= std::min(values.size(), definition.inputs.size()));
  for (std::size_t place = 0; place < definition.condition_inputs; ++place) {
    const Bytes& path = inputs_[definition.inputs[place]].leaf_path;
    const auto contains_field = [&](const Bytes& transient) { return path.starts_with(transient); };
    values[place] = definition.is_trip || std::ranges::any_of(semantics_.transient, contains_field);
  }
  return values;
}

Result<void> AlertSet::parse_tags(CompiledDefinition& definition, BytesView keys) {
  constexpr std::size_t carried_tags_max = 8, key_bytes_max = 64;
  while (!keys.empty()) {
    const BytesView key = trim(take_until(keys, ','));
    if (key.empty() || key.size() > key_bytes_max || key.find_first_of("='\"") != BytesView::npos ||
        std::ranges::count(definition.carried_tags, key) != 0 ||
        definition.carried_tags.size() == carried_tags_max)
      return invalid_definition("tags must be up to 8 different keys, such as rental, plate");
    definition.carried_tags.emplace_back(key);
    tag_keys_.emplace_back(key);
    reads_tags_ = true;
  }
  return {};
}

Result<void> AlertSet::parse(CompiledDefinition& definition, BytesView tags, Source on, Source off,
                             Source value, Source odometer) {
  if (Result<void> parsed = parse_tags(definition, tags); !parsed) return parsed;
  if (!definition.match.empty() && !is_device_pattern(definition.match))
    return invalid_definition(
        "match must be a device pattern such as van-*, of at most 256 bytes and without /, + or #");
  if (std::max(definition.for_ms, definition.silent_ms) > alert_duration_ms_max)
    return invalid_definition("for and silent can be at most 366 days");
  Bytes encoded;
  Encoder{encoded}(definition.name, definition.match, definition.for_ms, definition.silent_ms);
  FieldList fields;
  const auto compile = [&](Source source) -> Result<Expression> {
    Encoder{encoded}(source.key, source.text);
    Result<Expression> parsed = parse_state_expression(source.text, fields);
    if (!parsed) return invalid_definition(Bytes{source.key} + ": " + parsed.error().text);
    return parsed;
  };
  for (const auto& [source, target] : {std::pair{on, &definition.on}, {off, &definition.off}}) {
    if (source.text.empty()) continue;
    Result<Expression> parsed = compile(source);
    if (!parsed) return parsed.error();
    if (!can_be_boolean(parsed->root()))
      return invalid_definition(Bytes{source.key} + " must be a condition, such as speed > 5");
    target->emplace(source.text, std::move(*parsed));
  }
  definition.condition_inputs = fields.paths().size();
  for (const auto& [source, target] :
       {std::pair{value, &definition.value}, {odometer, &definition.odometer}}) {
    if (source.text.empty()) continue;
    Result<Expression> parsed = compile(source);
    if (!parsed) return parsed.error();
    *target = std::move(*parsed);
  }
  if (definition.is_trip && !tags.empty()) Encoder{encoded}(definition.carried_tags);
  definition.id = definition_id(encoded);
  definition.on_id = definition_id(on.text);
  definition.odometer_id = definition_id(odometer.text);
  definition.follows_tags = fields.reads_tags();
  definition.reads_position = fields.reads_position();
  for (const JsonPath& path : fields.paths()) definition.inputs.push_back(add_input(path));
  definition.null_values = find_null_values(definition);
  if (definition.value) add_field_places(definition.value->root(), definition.value_inputs);
  for (std::size_t& place : definition.value_inputs) place = definition.inputs[place];
  if (definition.odometer)
    add_field_places(definition.odometer->root(), definition.odometer_inputs);
  for (std::size_t& place : definition.odometer_inputs) place = definition.inputs[place];
  tag_keys_.insert(tag_keys_.end(), fields.tags().begin(), fields.tags().end());
  reads_position_ = reads_position_ || fields.reads_position();
  reads_tags_ = reads_tags_ || fields.reads_tags();
  return {};
}

std::size_t AlertSet::add_input(const JsonPath& path) {
  const auto known = std::ranges::find(inputs_, path, &Input::path);
  if (known != inputs_.end()) return static_cast<std::size_t>(known - inputs_.begin());
  Input& input = inputs_.emplace_back(Input{path});
  for (const JsonStep& step : path) {
    if (const Bytes* const name = std::get_if<Bytes>(&step)) {
      input.label.append(input.label.empty() ? "" : ".").append(*name);
      if (!input.has_index) input.leaf_path.append(*name).push_back('\0');
    } else {
      input.label.append("[").append(std::to_string(std::get<std::size_t>(step))).append("]");
      input.has_index = true;
    }
  }
  return inputs_.size() - 1;
}

bool AlertSet::is_input(const CompiledDefinition& definition, BytesView path) const {
  if (definition.reads_position && position_field(path) != PositionField::none) return true;
  return std::ranges::any_of(definition.inputs, [&](std::size_t input) {
    const BytesView own = inputs_[input].leaf_path;
    return path.starts_with(own) || own.starts_with(path);
  });
}

std::shared_ptr<const AlertSet> AlertSet::with_only(const CompiledDefinition& trip) const {
  auto set = std::make_shared<AlertSet>(*this);
  set->alerts_.clear();
  set->trips_ = {trip};
  set->trips_.front().match.clear();
  return set;
}

const CompiledDefinition* AlertSet::find(std::uint64_t id) const {
  for (const auto* const list : {&alerts_, &trips_}) {
    const auto found = std::ranges::find(*list, id, &CompiledDefinition::id);
    if (found != list->end()) return &*found;
  }
  return nullptr;
}

}  // namespace naru::broker
