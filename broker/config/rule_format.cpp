// broker/config/rule_format.cpp
#include "broker/config/rule_format.hpp"

#include <algorithm>
#include <array>

#include <nlohmann/json.hpp>

#include "broker/config/definitions.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/json/exact_json.hpp"

namespace naru::broker {

namespace {

constexpr auto version_3_rule_fields =
    std::to_array<BytesView>({"each_where", "each_select", "position", "time_zone", "compression",
                              "proto", "proto_descriptor_set", "proto_message"});

// Returns the name of the feature, or an empty string.
Bytes version_3_feature_in(BytesView definition) {
  auto options = parse_exact_json(definition, 2);
  if (!options || !options->is_object()) return {};
  for (const auto& [key, value] : options->items()) {
    if (!value.empty() && std::ranges::count(version_3_rule_fields, key) != 0) return key;
  }
  options->erase("name");  // As GET returns it.
  const Result<RuleConfig> config = parse_rule_definition("rule", dump_exact_json(*options));
  if (!config) return {};
  const Result<Rule> rule = make_rule(text_of(*config, nullptr));
  if (!rule) return {};
  if (!rule->split.empty() && rule->stream == state_stream) return "split with $state";
  return rule->fields.version_3_syntax();
}

}  // namespace

Result<void> check_rule_format(BytesView definition, FormatVersion version) {
  const auto options = parse_exact_json(definition, 2);
  if (options && (options->contains("each_key") || options->contains("transient")))
    return require_feature(version, feature::element_keys);
  if (supports(version, feature::rule_options)) return {};
  const Bytes option = version_3_feature_in(definition);
  return option.empty() ? Result<void>{} : require_feature(version, feature::rule_options, option);
}

}  // namespace naru::broker
