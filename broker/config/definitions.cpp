// broker/config/definitions.cpp
#include "broker/config/definitions.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/config/rule_schema.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/json/exact_json.hpp"

namespace naru::broker {
namespace {

Error wrong_definition(std::string text) { return {Errc::invalid, std::move(text)}; }

bool fits_one_line(std::string_view text) {
  const auto is_control = [](char each) { return static_cast<unsigned char>(each) < ' '; };
  return mqtt::valid_utf8(text) && std::ranges::none_of(text, is_control);
}

Result<std::map<std::string, std::string>> single_options_in(BytesView json,
                                                             std::string_view known) {
  const auto options = parse_defined_options(json);
  if (!options) return options.error();
  std::map<std::string, std::string> fields;
  for (const auto& [key, text] : *options) {
    const bool is_known =
        (" " + std::string{known} + " ").find(" " + key + " ") != std::string::npos;
    if (!is_known || !fields.emplace(key, text).second) {
      return wrong_definition("the fields, each with one value, are: " + std::string{known});
    }
  }
  return fields;
}

template <class Section>
Result<Section> parse_section(const std::string& name, BytesView json,
                              const std::vector<OptionRow<Section>>& rows) {
  if (!is_config_name(name)) {
    return wrong_definition("a name must be 1 to 64 letters, digits, '_', '-' and '.'");
  }
  const auto options = parse_defined_options(json);
  if (!options) return options.error();
  Section section;
  set_defaults(section, rows);
  section.name = name;
  std::string_view previous;
  for (const auto& [key, text] : *options) {
    const OptionRow<Section>* const row = find_option(rows, key);
    if (row == nullptr) return wrong_definition("unknown option '" + key.substr(0, 80) + "'");
    if (key == "lookup")
      return wrong_definition("lookup names a file, so only the file can set it");
    if (key == "proto_file" || key == "proto_path")
      return wrong_definition(key + " names a file; give proto or proto_descriptor_set instead");
    if (std::exchange(previous, key) == key && !row->spec.repeats) {
      return wrong_definition(key + " takes one value");
    }
    const auto value = parse_option(row->spec, trim(text));
    if (!value) return value.error();
    if constexpr (std::is_same_v<Section, RuleConfig>) {
      const auto fault = fault_in_text(section, key, trim(text));
      if (fault) return wrong_definition(key + ": " + fault->text);
    }
    if constexpr (std::is_base_of_v<AlertingSection, Section>) {
      if (row->spec.type != OptionType::text && trim(text).find(' ') != std::string_view::npos)
        return wrong_definition(key + " must be one word, such as 90m");
    }
    row->set(section, *value);
  }
  return section;
}

StreamConfig default_target_of(const RuleConfig& rule) {
  StreamConfig target;
  set_defaults(target, stream_options());
  target.name = is_config_name(rule.to) ? rule.to : "";
  return target;
}

// Returns the text of a field, or of its list's only element. Returns "" for anything else.
std::string text_in(const nlohmann::ordered_json& object, const char* key) {
  if (!object.contains(key)) return {};
  const auto& field = object.at(key);
  const auto& value = field.is_array() && field.size() == 1 ? field.front() : field;
  if (value.is_null() || value.is_structured()) return {};
  return std::string{trim(value.is_string() ? value.get<std::string>() : dump_exact_json(value))};
}

nlohmann::ordered_json readable_part_of(BytesView json) {
  constexpr int depth_max = 64;
  return parse_exact_json(json, depth_max).value_or(nlohmann::ordered_json{});
}

}  // namespace

Result<DefinedOptions> parse_defined_options(BytesView json) {
  auto object = parse_exact_json(json, 2);
  if (!object || !object->is_object()) return wrong_definition("expected a JSON object of options");
  normalize_whole_numbers(*object);
  DefinedOptions options;
  for (const auto& [key, values] : object->items()) {
    if (values.is_object() || (values.is_array() && values.empty())) {
      return wrong_definition(key.substr(0, 80) + " must be one line of text, or a number");
    }
    for (const auto& value : values) {  // A scalar iterates as itself.
      std::string text = value.is_string() ? value.get<std::string>() : dump_exact_json(value);
      if (value.is_null() || !fits_one_line(text) || trim(text).empty()) {
        return wrong_definition(key.substr(0, 80) + " must be one line of text, or a number");
      }
      options.emplace_back(key, std::move(text));
    }
  }
  return options;
}

Result<StreamConfig> parse_stream_definition(const std::string& name, BytesView json) {
  return parse_section(name, json, stream_options());
}

Result<RuleConfig> parse_rule_definition(const std::string& name, BytesView json) {
  auto options = parse_exact_json(json, 2);
  if (!options || !options->is_object())
    return wrong_definition("expected a JSON object of options");
  const Result<Bytes> source = take_schema_source(*options);
  if (!source) return source.error();
  auto rule = parse_section(name, dump_exact_json(*options), rule_options());
  if (!rule) return rule;
  if (!source->empty()) {
    Result<RuleSchema> schema = compile_rule_schema(*source, rule->proto_message);
    if (!schema) return schema.error();
    rule->schema = std::move(*schema);
  } else if (rule->payload == PayloadKind::protobuf) {
    return wrong_definition("payload protobuf requires a schema, in proto or proto_descriptor_set");
  }
  const std::vector<ConfigFault> faults = faults_between({*rule}, {default_target_of(*rule)});
  if (!faults.empty()) return wrong_definition(faults.front().text);
  return rule;
}

Result<AlertConfig> parse_alert_definition(const std::string& name, BytesView json) {
  auto alert = parse_section(name, json, alert_options());
  if (!alert) return alert;
  const auto compiled = compile_alerts({*alert}, {});
  if (!compiled) return wrong_definition(compiled.error().text);
  return alert;
}

Result<TripConfig> parse_trip_definition(const std::string& name, BytesView json) {
  auto trip = parse_section(name, json, trip_options());
  if (!trip) return trip;
  const auto compiled = compile_alerts({}, {*trip});
  if (!compiled) return wrong_definition(compiled.error().text);
  return trip;
}

Result<MappingConfig> parse_mapping_definition(const std::string& name, BytesView json) {
  return parse_section(name, json, mapping_options());
}

Result<std::string> parse_user_definition(const std::string& name, BytesView json) {
  auto fields = single_options_in(json, "password_hash");
  if (!fields) return fields.error();
  if (name.find(':') != std::string::npos || trim(name) != name) {
    return wrong_definition("a user name must not contain ':', or begin or end with a space");
  }
  return name + ":" + (*fields)["password_hash"];
}

Result<AclEntry> parse_acl_definition(const std::string& name, BytesView json) {
  auto fields = single_options_in(json, "user access topic");
  if (!fields) return fields.error();
  if (!fields->contains("topic")) return wrong_definition("an ACL entry needs access and topic");
  return AclEntry{name, (*fields)["user"], (*fields)["access"], (*fields)["topic"]};
}

RuleConfig outline_rule(const std::string& name, BytesView json, const std::string& fault) {
  const auto object = readable_part_of(json);
  RuleConfig rule;
  set_defaults(rule, rule_options());
  rule.name = name;
  rule.problem = "the node could not load this rule: " + fault;
  rule.to = text_in(object, "to");
  if (object.contains("from")) {
    for (const auto& each : object.at("from")) {  // A scalar iterates as itself.
      const std::string filter{each.is_string() ? trim(each.get_ref<const std::string&>()) : ""};
      rule.from.push_back(fault_in_text(rule, "from", filter) ? "#" : filter);
    }
  }
  if (rule.from.empty()) rule.from.emplace_back("#");
  // With these, a state rule finds the device whose values are no longer fit for guards.
  RuleConfig keyed = rule;
  for (const char* const key : {"key", "payload", "compression"}) {
    const OptionRow<RuleConfig>* const row = find_option(rule_options(), key);
    const std::string text = text_in(object, key);
    const auto value = parse_option(row->spec, text);
    if (value && !text.empty() && text != "protobuf") row->set(keyed, *value);
  }
  return make_rule(text_of(keyed)) ? keyed : rule;
}

AclEntry outline_acl_entry(const std::string& name, BytesView json) {
  const auto object = readable_part_of(json);
  return {name, text_in(object, "user"), text_in(object, "access"), text_in(object, "topic")};
}

}  // namespace naru::broker
