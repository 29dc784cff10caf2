// broker/rules/order_doubts.cpp
#include "broker/rules/order_doubts.hpp"

#include "broker/rules/functions.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/json/number_text.hpp"
#include "broker/text/version_order.hpp"

namespace naru::broker {
namespace {

// A comparison with <, <=, > or >= that has a literal on one side.
struct LiteralOrder {
  BytesView text;
  BytesView literal;  // Without its quotes.
  bool is_quoted = false;
  const Expression::Node* other = nullptr;
};

std::optional<LiteralOrder> find_literal_order(BytesView source, const Expression::Node& node) {
  using enum Expression::Op;
  if (node.op != below && node.op != at_most && node.op != above && node.op != at_least)
    return std::nullopt;
  const std::size_t side = node.operands[1].op == constant ? 1 : 0;
  const Expression::Node& literal = node.operands[side];
  if (literal.op != constant) return std::nullopt;
  const bool is_quoted = literal.value.kind == Value::Kind::text;
  return LiteralOrder{source.substr(node.begin, node.end - node.begin),
                      is_quoted ? BytesView{literal.text}
                                : source.substr(literal.begin, literal.end - literal.begin),
                      is_quoted, &node.operands[1 - side]};
}

bool names_a_version(BytesView source, const Expression::Node& node) {
  const Bytes text = ascii_lower(source.substr(node.begin, node.end - node.begin));
  return text.contains("version") || text.contains("firmware");
}

// Returns true for 31.12.2026.
bool is_dotted_date(BytesView text) {
  return text.size() == 10 && text[2] == '.' && text[5] == '.' &&
         (text.substr(6, 2) == "19" || text.substr(6, 2) == "20") &&
         version_form(text.substr(3)) == VersionForm::decimal;
}

// Returns true for gateway-1.10.0.
bool has_version_after_name(BytesView text) {
  const std::size_t digit = text.find_first_of("0123456789");
  return digit != BytesView::npos && version_form(text) == VersionForm::none &&
         version_form(text.substr(digit)) == VersionForm::version;
}

Bytes describe_order_of_numbers(const LiteralOrder& order) {
  return Bytes{order.text} + " compares numbers, so 3.10 is less than 3.9; if the values are " +
         "versions, compare strings with '" + Bytes{order.literal} + ".0'";
}

}  // namespace

std::optional<Bytes> doubt_about_order(BytesView source, const Expression::Node& node) {
  const std::optional<LiteralOrder> order = find_literal_order(source, node);
  if (!order) return std::nullopt;
  const bool is_decimal = version_form(order->literal) == VersionForm::decimal;
  if (!order->is_quoted) {
    if (!is_decimal || !names_a_version(source, *order->other)) return std::nullopt;
    return describe_order_of_numbers(*order);
  }
  const Bytes text{order->text};
  if (is_decimal) {
    return text + " compares values such as 3.10 and 3.9 as text; for versions write '" +
           Bytes{order->literal} + ".0', and for numbers use number() and no quotes";
  }
  if (is_dotted_date(order->literal))
    return text + " does not compare the year first; write dates as '2026-12-31'";
  if (has_version_after_name(order->literal)) {
    return text + " compares text, so 1.10.0 is before 1.9.0; remove the name before the version " +
           "with substring()";
  }
  return std::nullopt;
}

bool TagOrder::is_doubtful_for(BytesView tag) const {
  const auto has_final_zero = [](BytesView text) {
    return text.ends_with('0') && !text.ends_with(".0");
  };
  return version_form(tag) == VersionForm::decimal && is_json(tag) && is_json(decimal) &&
         (has_final_zero(tag) || has_final_zero(decimal)) &&
         compare_number_texts(tag, decimal) != compare_versions(tag, decimal);
}

std::optional<TagOrder> find_tag_order(BytesView source, const Expression::Node& node) {
  const std::optional<LiteralOrder> order = find_literal_order(source, node);
  if (!order || version_form(order->literal) != VersionForm::decimal) return std::nullopt;
  const Expression::Node& call = *order->other;
  if (call.function == nullptr || call.function->name != "tag" ||
      call.operands.front().op != Expression::Op::constant || doubt_about_order(source, node))
    return std::nullopt;
  return TagOrder{call.operands.front().text, Bytes{order->literal},
                  describe_order_of_numbers(*order)};
}

}  // namespace naru::broker
