// broker/config/definitions.cpp
#include "broker/config/definitions.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/config/alert_definitions.hpp"
#include "broker/config/alert_streams.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/config/rule_schema.hpp"
#include "broker/config/sink_definition.hpp"
#include "broker/json/exact_json.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/rules/rule.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

constexpr std::ptrdiff_t defined_sinks_max = 32;  // Each has its own threads and buffers.
// Each change of a definition compiles all schemas again, and stores them in one row.
constexpr std::size_t all_schemas_bytes_max = std::size_t{4} << 20;

Error wrong_definition(std::string text) { return {Errc::invalid, std::move(text)}; }

bool fits_one_line(std::string_view text) {
  const auto is_control = [](char each) { return static_cast<unsigned char>(each) < ' '; };
  return mqtt::valid_utf8(text) && std::ranges::none_of(text, is_control);
}

// A list stands for a repeated option, and null for one that is not set.
Result<DefinedOptions> options_in(BytesView json) {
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

Result<std::map<std::string, std::string>> single_options_in(BytesView json,
                                                             std::string_view known) {
  const auto options = options_in(json);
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
  const auto options = options_in(json);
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
    if (key == "proto_file")
      return wrong_definition(
          "proto_file names a file; give proto or proto_descriptor_set instead");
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

ApiStreamUse stream_use_of(const storage::Definitions& definitions) {
  ApiStreamUse use;
  storage::each_definition(definitions, storage::stream_kind,
                           [&](const Bytes& name, BytesView) { use.defined.insert(name); });
  storage::each_definition(definitions, storage::sink_definition_kind,
                           [&](const Bytes&, BytesView json) {
                             const auto options = options_in(json);
                             if (!options) return;
                             for (const auto& [key, value] : *options) {
                               if (key == "from") use.read.emplace(trim(value));
                             }
                           });
  return use;
}

// Adds definitions to one configuration.
struct DefinitionMerger {
  Config config;
  std::vector<std::string> reserved;  // The names of the built-in streams.
  std::vector<Error>& conflicts;
  std::size_t schema_bytes = 0;  // Of the added rules that have a schema.

  void reject(Errc code, const std::string& title, const std::string& text) {
    conflicts.push_back({code, text.starts_with(title) ? text : title + ": " + text});
  }
  bool has_stream(const std::string& name) const {
    return std::ranges::count(config.streams, name, &StreamConfig::name) != 0;
  }

  void add_stream(const std::string& name, BytesView json) {
    const std::string title = "stream " + name;
    auto stream = parse_section(name, json, stream_options());
    if (!stream) return reject(Errc::invalid, title, stream.error().text);
    if (std::ranges::count(reserved, name) != 0) {
      return reject(Errc::busy, title, "it is built in; configure it in the configuration file");
    }
    if (has_stream(name)) return reject(Errc::busy, title, "the configuration file defines it");
    if (config.streams.size() >= limits::streams) {
      return reject(Errc::no_space, title, "there are too many streams");
    }
    config.streams.push_back(std::move(*stream));
  }

  void add_rule(const std::string& name, BytesView json) {
    const std::string title = "rule " + name;
    auto rule = parse_rule_definition(name, json);
    if (!rule) return reject(Errc::invalid, title, rule.error().text);
    if (std::ranges::count(config.rules, name, &RuleConfig::name) != 0) {
      return reject(Errc::busy, title, "the configuration file defines it");
    }
    if (config.rules.size() >= limits::rules)
      return reject(Errc::no_space, title, "there are too many rules");
    if (std::ranges::count(reserved, rule->to) != 0) {
      return reject(Errc::invalid, title, "stream '" + rule->to + "' is built in; choose another");
    }
    const std::vector<ConfigFault> faults = faults_between(config.sinks, std::vector{*rule});
    if (!faults.empty()) return reject(Errc::invalid, title, faults.front().text);
    if (rule->schema.compiled) {
      if (schema_bytes + json.size() > all_schemas_bytes_max)
        return reject(Errc::no_space, title, "the rules with a schema would exceed 4 MiB together");
      schema_bytes += json.size();
    }
    if (rule->to != state_stream && !has_stream(rule->to)) {
      reject(Errc::busy, title,
             "it needs the stream '" + rule->to +
                 "'; change or delete the rule, or define the stream");
      config.streams.push_back(default_target_of(*rule));
    }
    config.rules.push_back(std::move(*rule));
  }

  void add_sink(const std::string& name, BytesView json) {
    const std::string title = "sink " + name;
    const auto options = options_in(json);
    if (!options) return reject(Errc::invalid, title, options.error().text);
    auto outline = outline_defined_sink(name, *options);
    if (!outline) return reject(Errc::invalid, title, outline.error().text);
    if (std::ranges::count(config.sinks, name, &SinkConfig::name) != 0)
      return reject(Errc::busy, title, "the configuration file defines it");
    if (std::ranges::count(config.sinks, true, &SinkConfig::is_defined) >= defined_sinks_max)
      return reject(Errc::no_space, "sinks", "at most 32 can be defined through the API");
    add_dead_letters(config.streams);
    const auto refuse = [&](Errc code, const std::string& why) {
      reject(code, title, why);
      outline->refusal = why;
    };
    auto sink = complete_defined_sink(*outline, *options, config);
    if (sink) {
      for (const ConfigFault& fault : faults_between(std::vector{*sink}, config.rules))
        refuse(Errc::invalid, fault.text);
    } else {
      refuse(sink.error().code, sink.error().text);
    }
    if (!has_stream(outline->from)) {
      refuse(Errc::busy, "it needs the stream '" + outline->from +
                             "'; change or delete the sink, or define the stream");
    }
    config.sinks.push_back(std::move(outline->refusal.empty() ? *sink : *outline));
  }
};

}  // namespace

Config with_definitions(Config config, const storage::Definitions& definitions,
                        std::vector<Error>& conflicts, std::span<const ZoneConfig> known_zones) {
  std::vector<std::string> reserved{std::string{dead_letter_stream}};
  for (const std::string_view events : builtin_streams) {
    reserved.push_back(builtin_stream_name(config, events));
  }
  DefinitionMerger merger{std::move(config), std::move(reserved), conflicts};
  storage::each_definition(
      definitions, storage::stream_kind,
      [&](const Bytes& name, BytesView json) { merger.add_stream(name, json); });
  storage::each_definition(definitions, storage::rule_kind,
                           [&](const Bytes& name, BytesView json) { merger.add_rule(name, json); });
  add_alert_definitions(merger.config, definitions, known_zones, conflicts);
  add_alert_streams(merger.config, stream_use_of(definitions));
  storage::each_definition(definitions, storage::sink_definition_kind,
                           [&](const Bytes& name, BytesView json) { merger.add_sink(name, json); });
  if (!merger.config.rules.empty()) add_dead_letters(merger.config.streams);
  return std::move(merger.config);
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

}  // namespace naru::broker
