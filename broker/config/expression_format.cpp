// broker/config/expression_format.cpp
#include "broker/config/expression_format.hpp"

#include <nlohmann/json.hpp>

#include "broker/rules/expression_parser.hpp"
#include "broker/rules/functions.hpp"
#include "broker/text/json/exact_json.hpp"
#include "broker/text/time_text.hpp"

namespace naru::broker {
namespace {

// `text` starts with `function`. Returns the call's last argument if that is a string.
std::optional<Bytes> last_string_argument(BytesView text, BytesView function) {
  FieldList fields;
  fields.allow_device_functions();
  ExpressionParser parser{text, fields};
  if (!parser.take(function) || !parser.take("(")) return std::nullopt;
  Expression last = parser.expression();
  while (parser.take(",")) last = parser.expression();
  const Expression::Node& root = last.root();
  if (parser.fault() || root.op != Expression::Op::constant || root.value.kind != Value::Kind::text)
    return std::nullopt;
  return root.text;
}

}  // namespace

Result<void> check_expression_format(BytesView text, FormatVersion version) {
  if (supports(version, feature::time_zone_names)) return {};
  for (const BytesView function : {"hour", "weekday", "iso_time"}) {
    for (auto at = text.find(function); at != Bytes::npos; at = text.find(function, at + 1)) {
      const std::optional<Bytes> last = last_string_argument(text.substr(at), function);
      if (!last || parse_zone(*last) || !fault_of_last(function, &*last).empty()) continue;
      return require_feature(version, feature::time_zone_names,
                             Bytes{function} + "() with '" + *last + "'");
    }
  }
  return {};
}

Result<void> check_option_expressions(BytesView definition, FormatVersion version) {
  // The routes refuse a longer definition, unless that is due to its schema.
  constexpr std::size_t checked_bytes_max = std::size_t{16} * 1024;
  const auto options = parse_exact_json(definition, 2);
  if (!options || !options->is_object()) return {};
  Bytes texts;
  for (const auto& [key, values] : options->items()) {
    for (const auto& value : values) {  // A scalar iterates as itself.
      if (value.is_string() && !key.starts_with("proto")) texts += value.get<Bytes>() + '\n';
    }
  }
  return texts.size() > checked_bytes_max ? Result<void>{}
                                          : check_expression_format(texts, version);
}

}  // namespace naru::broker
