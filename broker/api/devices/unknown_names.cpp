// broker/api/devices/unknown_names.cpp
#include "broker/api/devices/unknown_names.hpp"

#include <map>

#include "broker/calls/peer_call.hpp"
#include "broker/fleet/device/device_state.hpp"
#include "broker/fleet/device/path_text.hpp"
#include "broker/fleet/device/state_expression.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/rules/functions.hpp"
#include "broker/rules/order_doubts.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/csv_table.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {
namespace {

using Node = Expression::Node;
using Op = Expression::Op;

Bytes source_of_node(BytesView source, const Node& node) {
  return Bytes{source.substr(node.begin, node.end - node.begin)};
}

// What a condition expects some device to have. The last places are the opposite: each is a
// TagOrder, and is known if some device makes that comparison doubtful.
class Expected {
 public:
  // `a != 1` and `a not in (1, 2)` both exclude the devices that have `a = 1`.
  struct Excluded {
    Expression test;
    Bytes text;
    std::set<std::size_t> names;  // The places of those that it reads.
  };

  // `a = 1`, `a < 1` and `a in (1, 2)` all need a device whose `a` is a number.
  struct Compared {
    std::size_t field = 0;
    std::set<Value::Kind> types{};
    Bytes text{};
  };

  explicit Expected(const Bytes& condition_text) {
    const Expression condition = parse_state_expression(condition_text, fields_).value();
    add_expectations(condition_text, condition.root(), false);
  }

  std::size_t names() const { return fields_.paths().size() + fields_.tags().size(); }
  std::size_t first_compared() const { return names() + excluded_.size(); }
  std::size_t first_tag_order() const { return first_compared() + compared_.size(); }
  std::size_t places() const { return first_tag_order() + tag_orders_.size(); }
  bool is_field(std::size_t name) const { return name < fields_.paths().size(); }
  const std::vector<Excluded>& excluded() const { return excluded_; }
  const std::vector<Compared>& compared() const { return compared_; }
  const std::vector<TagOrder>& tag_orders() const { return tag_orders_; }
  // Returns the mistakes that do not depend on any device.
  const std::vector<Bytes>& slips() const { return slips_; }

  // Returns "the field 'a'" or "the tag 'b'".
  Bytes describe(std::size_t name) const {
    return is_field(name)
               ? "the field " + list_cells({path_text(fields_.paths()[name])})
               : "the tag " + list_cells({fields_.tags()[name - fields_.paths().size()]});
  }

  // Adds the places of what one device has. Either row may be null.
  void add_known(BytesView device, const Bytes* state_row, const Bytes* tags_row,
                 std::set<std::size_t>& places) const {
    const std::size_t paths = fields_.paths().size();
    const DeviceTags tags = decode_tags(fields_.tags().empty() ? nullptr : tags_row);
    for (std::size_t i = 0; i < fields_.tags().size(); ++i) {
      if (tags.find(fields_.tags()[i]) != nullptr) places.insert(paths + i);
    }
    for (std::size_t i = 0; i < tag_orders_.size(); ++i) {
      const Bytes* const tag = tags.find(tag_orders_[i].key);
      if (tag != nullptr && tag_orders_[i].is_doubtful_for(*tag))
        places.insert(first_tag_order() + i);
    }
    const Result<DeviceState> state = decode_state(paths == 0 ? nullptr : state_row);
    if (!state) return;
    Texts texts;
    std::vector<JsonSpan> values(paths);
    for (std::size_t i = 0; i < paths; ++i) {
      values[i] = read_state_field(state->reported.leaves(), fields_.paths()[i], texts);
      if (values[i].kind != JsonSpan::Kind::missing) places.insert(i);
    }
    for (std::size_t i = 0; i < excluded_.size(); ++i) {
      if (places.contains(names() + i)) continue;
      DeviceScope scope{device, {.tags_row = tags_row}, std::nullopt};
      if (scope.test(excluded_[i].test, values).value_or(false)) places.insert(names() + i);
    }
    for (std::size_t i = 0; i < compared_.size(); ++i) {
      if (places.contains(first_compared() + i)) continue;
      if (compared_[i].types.contains(type_of(value_of(values[compared_[i].field], texts))))
        places.insert(first_compared() + i);
    }
  }

 private:
  static Value::Kind type_of(const Value& value) {
    return value.is_number() ? Value::Kind::real : value.kind;
  }

  static bool is_text(const Node& node) {
    return node.op == Op::constant && node.value.kind == Value::Kind::text;
  }

  // A comparison with null or '' only asks whether there is a value.
  static bool is_blank(const Node& node) {
    return is_text(node) ? node.text.empty() : node.op == Op::constant && node.value.is_null();
  }

  std::optional<std::size_t> name_of(const Node& node) const {
    if (node.op == Op::field) return node.place;
    if (node.function == nullptr || node.function->name != "tag" || !is_text(node.operands.front()))
      return std::nullopt;
    const auto key = std::ranges::find(fields_.tags(), node.operands.front().text);
    return fields_.paths().size() + static_cast<std::size_t>(key - fields_.tags().begin());
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded by expression_nodes_max.
  void add_names(const Node& node, std::set<std::size_t>& places) const {
    if (const auto name = name_of(node)) places.insert(*name);
    for (const Node& operand : node.operands) add_names(operand, places);
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded by expression_nodes_max.
  void add_expectations(BytesView source, const Node& node, bool is_negated) {
    for (const Node& operand : node.operands)
      add_expectations(source, operand, is_negated != (node.op == Op::no));
    if (node.op == Op::no || node.op == Op::both || node.op == Op::either)
      add_logic(source, node, is_negated != (node.op == Op::no));
    if (node.op == Op::either) check_alternatives(source, node);
    if (auto doubt = doubt_about_order(source, node)) slips_.push_back(std::move(*doubt));
    if (auto order = find_tag_order(source, node)) tag_orders_.push_back(std::move(*order));
    const bool is_match = node.op == Op::equal || node.op == Op::in || node.op == Op::like;
    const bool excludes = is_negated ? is_match : node.op == Op::unequal;
    const bool is_order = node.op == Op::below || node.op == Op::at_most || node.op == Op::above ||
                          node.op == Op::at_least;
    if (!excludes && (is_match || is_order || node.op == Op::unequal)) add_compared(source, node);
    if (!excludes || node.reads_zone) return;
    for (const Node& right : std::span{node.operands}.subspan(1))
      add_test(source, node.operands.front(), node.op == Op::like ? Op::like : Op::equal, right);
  }

  void add_logic(BytesView source, const Node& node, bool is_negated) {
    for (const Node& part : node.operands) {
      if (is_negated && part.op == Op::call && !part.reads_zone)
        add_excluded(source, part, source_of_node(source, part));
      if (is_text(part) || (part.op == Op::constant && part.value.is_number()))
        slips_.push_back(source_of_node(source, part) +
                         " is not a condition; list several values with `in (...)`");
    }
  }

  // Every value satisfies `a != 1 or a != 2`.
  void check_alternatives(BytesView source, const Node& node) {
    std::map<Bytes, Bytes> first_values;
    for (const Node& part : node.operands) {
      if (part.op != Op::unequal || part.operands.back().op != Op::constant) continue;
      const Bytes left = source_of_node(source, part.operands.front());
      const Bytes right = source_of_node(source, part.operands.back());
      if (first_values.try_emplace(left, right).first->second == right) continue;
      slips_.push_back(left +
                       " always differs from one of two values; join the comparisons with `and`");
      return;
    }
  }

  void add_compared(BytesView source, const Node& node) {
    const auto field = std::ranges::find(node.operands, Op::field, &Node::op);
    if (field == node.operands.end()) return;
    Compared comparison{.field = field->place, .text = source_of_node(source, node)};
    for (const Node& other : node.operands) {
      if (&other == &*field) continue;
      if (other.op != Op::constant || is_blank(other)) return;
      comparison.types.insert(type_of(other.value));
    }
    compared_.push_back(std::move(comparison));
  }

  void add_test(BytesView source, const Node& left, Op op, const Node& right) {
    if (is_blank(left) || is_blank(right)) return;
    Bytes text = source_of_node(source, left);
    text.append(op == Op::like ? " like " : " = ").append(source_of_node(source, right));
    Node test;
    test.op = op;
    test.operands = {left, right};
    add_excluded(source, std::move(test), std::move(text));
  }

  void add_excluded(BytesView source, Node test, Bytes text) {
    test_bytes_ += text.size();
    if (test_bytes_ > test_bytes_max) return;
    std::set<std::size_t> places;
    add_names(test, places);
    excluded_.push_back({Expression{source, std::move(test)}, std::move(text), std::move(places)});
  }

  // Bounds the work for each device, because each element of a list repeats the left side.
  static constexpr std::size_t test_bytes_max = 8'192;

  std::size_t test_bytes_ = 0;
  FieldList fields_;
  std::vector<Excluded> excluded_;
  std::vector<Compared> compared_;
  std::vector<TagOrder> tag_orders_;
  std::vector<Bytes> slips_;
};

// Returns a sentence for each place that is not known, and for each doubtful order that is.
std::vector<Bytes> describe_unknown(const Expected& expected, const std::set<std::size_t>& known,
                                    const Bytes& pattern, bool is_complete) {
  const Bytes nobody = pattern == "*" ? Bytes{"no device has "}
                                      : "no device matching " + list_cells({pattern}) + " has ";
  std::vector<Bytes> faults = expected.slips();
  for (std::size_t name = 0; name < expected.names(); ++name) {
    if (known.contains(name)) continue;
    const char* const quotes = expected.is_field(name) ? ", and put text in single quotes" : "";
    faults.push_back(is_complete
                         ? nobody + expected.describe(name) + "; check its spelling" + quotes
                         : expected.describe(name) +
                               " was not checked, because a node is unreachable or not upgraded");
  }
  for (std::size_t i = 0; i < expected.excluded().size() && is_complete; ++i) {
    const Expected::Excluded& excluded = expected.excluded()[i];
    if (!std::ranges::includes(known, excluded.names) || known.contains(expected.names() + i))
      continue;
    faults.push_back(nobody + excluded.text +
                     "; it excludes no device, so check its spelling, case, quotes and type");
  }
  for (std::size_t i = 0; i < expected.compared().size() && is_complete; ++i) {
    const Expected::Compared& compared = expected.compared()[i];
    if (!known.contains(compared.field) || known.contains(expected.first_compared() + i)) continue;
    faults.push_back(nobody + "a value of the type in " + compared.text +
                     "; only text takes quotes, and true and false are not numbers");
  }
  for (std::size_t i = 0; i < expected.tag_orders().size(); ++i) {
    if (known.contains(expected.first_tag_order() + i))
      faults.push_back(expected.tag_orders()[i].doubt);
  }
  return faults;
}

LaneVisitor<FindNames::Reply> name_finder(Bytes pattern, const Bytes& condition_text) {
  return [pattern = std::move(pattern), expected = Expected{condition_text}](
             ShardCore& /*core*/, LaneState& lane, FindNames::Reply& answer) {
    const DeviceTable& table = lane.devices();
    if (std::ranges::any_of(table.devices() | std::views::values, &DeviceSlot::has_rows))
      answer.has_devices = true;
    std::set<std::size_t> places;
    for (const auto& [id, device] : table.devices()) {
      if (places.size() == expected.places()) break;
      if (!matches_device(pattern, id)) continue;
      expected.add_known(id, table.find({DeviceRowKind::state, id}),
                         table.find({DeviceRowKind::tags, id}), places);
    }
    answer.names.insert(answer.names.end(), places.begin(), places.end());
  };
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a call.
awaitable<Served<FindNames::Reply>> FindNames::serve(Call call, Request request) {
  return visit_lanes<Reply>(call.control, std::move(request.lanes),
                            name_finder(std::move(request.pattern), request.condition));
}

// NOLINTBEGIN(performance-unnecessary-value-param): a coroutine keeps its arguments.
awaitable<std::vector<Bytes>> warn_of_unknown_names(Control* control, Bytes subject,
                                                    Bytes condition, Bytes pattern) {
  // NOLINTEND(performance-unnecessary-value-param)
  std::vector<Bytes> warnings;
  if (condition.empty()) co_return warnings;
  const Expected expected{condition};
  const FindNames::Request request{pattern, condition};
  std::set<std::size_t> known;
  std::size_t lane = 0;
  bool has_devices = false;
  for (; lane < cluster::lane_count && known.size() < expected.places(); ++lane) {
    const auto answer = co_await call_leader<FindNames>(own_call(control), lane, request);
    if (!answer) break;
    known.insert(answer->names.begin(), answer->names.end());
    has_devices = has_devices || answer->has_devices.has_value();
  }
  if (lane == cluster::lane_count && !has_devices) co_return warnings;
  for (const Bytes& fault : describe_unknown(expected, known, pattern, lane == cluster::lane_count))
    warnings.push_back(Bytes{subject}.append(": ").append(fault));
  co_return warnings;
}

}  // namespace naru::broker
