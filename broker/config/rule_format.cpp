// broker/config/rule_format.cpp
#include "broker/config/rule_format.hpp"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/json/exact_json.hpp"
#include "broker/text/ascii_case.hpp"

namespace naru::broker {

namespace {

constexpr auto version_3_rule_fields =
    std::to_array<BytesView>({"each_where", "each_select", "position", "time_zone", "compression",
                              "proto", "proto_descriptor_set", "proto_message"});
constexpr auto version_3_functions =
    std::to_array<BytesView>({"split(", "topic_from(", "unwrap(", "base64_hex(", "uint_be(",
                              "uint_le(", "int_be(", "int_le(", "bits("});

// Returns the line in lower case, without spaces, the contents of quotes and a template's text.
Bytes bare_expressions(BytesView line, bool is_template) {
  Bytes code;
  bool is_code = !is_template;
  char quote = 0;
  for (std::size_t at = 0; at < line.size(); ++at) {
    const char each = line[at];
    if (!is_code) {
      is_code = each == '{' && at != 0 && line[at - 1] == '$';
    } else if (quote != 0) {
      if (each == quote) quote = 0;
    } else if (each != ' ') {
      code += lower_letter(each);
      if (each == '\'' || each == '"') quote = each;
      is_code = !is_template || each != '}';
    }
  }
  return code;
}

// This and the next function return the name of the feature, or an empty string.
Bytes version_3_syntax_in(BytesView code) {
  const auto has = [&](BytesView part) { return code.find(part) != BytesView::npos; };
  for (const BytesView call : version_3_functions) {
    if (has(call)) return Bytes{call} + ")";
  }
  if (has("${")) return "a computed name";
  if (has(").") || has(")[")) return "a part of a function's result";
  for (std::size_t at = code.find('['); at != BytesView::npos; at = code.find('[', at + 1)) {
    const std::size_t end = code.find_first_not_of("0123456789", at + 1);
    if (end != BytesView::npos && code[end] != ']') return "a negative or computed index";
  }
  return {};
}

Bytes version_3_feature_in(const nlohmann::ordered_json& rule) {
  bool splits = false, is_state = false;
  for (const auto& [key, values] : rule.items()) {
    for (const auto& value : values) {  // A scalar iterates as itself, and null not at all.
      if (std::ranges::count(version_3_rule_fields, key) != 0) return key;
      splits = splits || key == "split";
      if (!value.is_string()) continue;
      const Bytes code = bare_expressions(value.get<Bytes>(), key == "key");
      is_state = is_state || (key == "to" && code == "$state");
      if (key != "where" && key != "select" && key != "time" && key != "key") continue;
      if (Bytes feature = version_3_syntax_in(code); !feature.empty()) return feature;
    }
  }
  return splits && is_state ? "split with $state" : "";
}

}  // namespace

Result<void> check_rule_format(BytesView definition, FormatVersion version) {
  if (version >= device_records_version) return {};
  const auto rule = parse_exact_json(definition, 2);
  const Bytes feature = rule && rule->is_object() ? version_3_feature_in(*rule) : "";
  if (feature.empty()) return {};
  return Error{Errc::refused, feature + " needs format version 3, and the version is " +
                                  std::to_string(version) +
                                  "; upgrade and start every node, and remove max_format_version"};
}

}  // namespace naru::broker
