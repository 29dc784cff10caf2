// broker/config/definition_merge.cpp
#include "broker/config/definition_merge.hpp"

#include <algorithm>
#include <set>

#include "broker/config/alert_definitions.hpp"
#include "broker/config/alert_streams.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/config/definitions.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "broker/rules/rule.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

constexpr std::ptrdiff_t defined_sinks_max = 32;  // Each has its own threads and buffers.
// Each node keeps all definitions in memory.
constexpr std::size_t all_schemas_bytes_max = std::size_t{4} << 20;

// Stands in for a stream whose retention is unknown.
StreamConfig stream_that_keeps_all(const std::string& name) {
  StreamConfig stream;
  set_defaults(stream, stream_options());
  stream.name = name;
  stream.retention = Millis{find_option(stream_options(), "retention")->spec.max};
  return stream;
}

ApiStreamUse stream_use_of(const DefinitionSet& definitions) {
  ApiStreamUse use;
  for (const auto& [name, stream] : definitions.streams()) use.defined.insert(name);
  for (const auto& [name, sink] : definitions.sinks()) {
    if (!sink.section) continue;
    for (const auto& [key, value] : *sink.section) {
      if (key == "from") use.read.emplace(trim(value));
    }
  }
  return use;
}

std::string more_than(std::size_t limit) {
  return "there would be more than " + std::to_string(limit) + "; delete one first";
}

// Adds definitions to one configuration.
class DefinitionMerger {
 public:
  DefinitionMerger(Config& config, DefinitionConflicts& conflicts)
      : config_(config), conflicts_(conflicts) {
    reserved_.emplace(dead_letter_stream);
    for (const std::string_view events : builtin_streams)
      reserved_.insert(builtin_stream_name(config, events));
    for (const RuleConfig& each : config.rules) file_rules_.insert(each.name);
  }

  void add_stream(const std::string& name, const Result<StreamConfig>& stream) {
    constexpr BytesView kind = storage::stream_kind;
    if (reserved_.contains(name)) {
      return add_problem(kind, name,
                         {Errc::busy, "it is built in; configure it in the configuration file"});
    }
    if (has_stream(name)) return conflicts_.push_back(conflict_with_file(kind, name));
    if (!stream) add_problem(kind, name, {Errc::invalid, stream.error().text});
    if (config_.streams.size() >= limits::streams)
      add_excess(kind, name, more_than(limits::streams));
    config_.streams.push_back(stream ? *stream : stream_that_keeps_all(name));
  }

  void add_rule(const std::string& name, const DefinitionSet::Parsed<RuleConfig>& parsed) {
    constexpr BytesView kind = storage::rule_kind;
    if (file_rules_.contains(name)) return conflicts_.push_back(conflict_with_file(kind, name));
    const std::string fault =
        parsed.section ? fault_of(*parsed.section) : parsed.section.error().text;
    if (!fault.empty()) add_problem(kind, name, {Errc::invalid, fault});
    RuleConfig rule = fault.empty() ? *parsed.section : outline_rule(name, parsed.json, fault);
    if (config_.rules.size() >= limits::rules) add_excess(kind, name, more_than(limits::rules));
    if (rule.schema.compiled) {
      schema_bytes_ += parsed.json.size();
      if (schema_bytes_ > all_schemas_bytes_max)
        add_excess(kind, name, "the rules with a schema would exceed 4 MiB together");
    }
    if (is_config_name(rule.to) && !reserved_.contains(rule.to) && !has_stream(rule.to)) {
      add_problem(kind, name,
                  {Errc::busy, "it needs the stream '" + rule.to +
                                   "'; change or delete the rule, or define the stream"});
      config_.streams.push_back(stream_that_keeps_all(rule.to));
    }
    config_.rules.push_back(std::move(rule));
  }

  void add_sink(const std::string& name, const Result<DefinedOptions>& options) {
    constexpr BytesView kind = storage::sink_definition_kind;
    if (std::ranges::count(config_.sinks, name, &SinkConfig::name) != 0)
      return conflicts_.push_back(conflict_with_file(kind, name));
    auto outline = options ? outline_defined_sink(name, *options) : options.error();
    if (!outline) return add_problem(kind, name, {Errc::invalid, outline.error().text});
    if (std::ranges::count(config_.sinks, true, &SinkConfig::is_defined) >= defined_sinks_max) {
      conflicts_.push_back({storage::definition_key(kind, name),
                            DefinitionConflict::Kind::notice,
                            {Errc::no_space, "sinks: at most 32 can be defined through the API"}});
    }
    add_dead_letters(config_.streams);
    const auto refuse = [&](Errc code, const std::string& why) {
      add_problem(kind, name, {code, why});
      outline->refusal = why;
    };
    auto sink = complete_defined_sink(*outline, *options, config_);
    if (sink) {
      for (const ConfigFault& fault : faults_between(std::vector{*sink}, config_.rules))
        refuse(Errc::invalid, fault.text);
    } else {
      refuse(sink.error().code, sink.error().text);
    }
    if (!has_stream(outline->from)) {
      refuse(Errc::busy, "it needs the stream '" + outline->from +
                             "'; change or delete the sink, or define the stream");
    }
    config_.sinks.push_back(std::move(outline->refusal.empty() ? *sink : *outline));
  }

  void add_mapping(const std::string& name, const Result<MappingConfig>& mapping) {
    constexpr BytesView kind = storage::mapping_kind;
    if (std::ranges::count(config_.mappings, name, &MappingConfig::name) != 0)
      return conflicts_.push_back(conflict_with_file(kind, name));
    if (!mapping) return add_problem(kind, name, {Errc::invalid, mapping.error().text});
    if (const auto fault = find_mapping_fault(*mapping, config_))
      return add_problem(kind, name, {Errc::invalid, fault->text});
    if (config_.mappings.size() >= mappings_max) add_excess(kind, name, more_than(mappings_max));
    config_.mappings.push_back(*mapping);
  }

 private:
  void add_problem(BytesView kind, const std::string& name, Error error) {
    conflicts_.push_back(make_conflict(kind, name, std::move(error)));
  }
  // A limit refuses a request. A stored definition stays in force when the file grows.
  void add_excess(BytesView kind, const std::string& name, std::string text) {
    conflicts_.push_back(make_conflict(kind, name, {Errc::no_space, std::move(text)},
                                       DefinitionConflict::Kind::notice));
  }
  bool has_stream(const std::string& name) const {
    return std::ranges::find(config_.streams, name, &StreamConfig::name) != config_.streams.end();
  }
  // Returns why the rule does not fit the file, or an empty string.
  std::string fault_of(const RuleConfig& rule) const {
    if (reserved_.contains(rule.to)) return "stream '" + rule.to + "' is built in; choose another";
    const std::vector<ConfigFault> faults = faults_between(config_.sinks, std::vector{rule});
    return faults.empty() ? "" : faults.front().text;
  }

  Config& config_;
  DefinitionConflicts& conflicts_;
  std::set<std::string> reserved_;  // The names of the built-in streams.
  std::set<std::string> file_rules_;
  std::size_t schema_bytes_ = 0;  // Of the added rules that have a schema.
};

}  // namespace

Config with_definitions(Config config, const DefinitionSet& definitions,
                        DefinitionConflicts& conflicts) {
  DefinitionMerger merger{config, conflicts};
  for (const auto& [name, stream] : definitions.streams()) merger.add_stream(name, stream.section);
  for (const auto& [name, rule] : definitions.rules()) merger.add_rule(name, rule);
  add_alert_definitions(config, definitions, conflicts);
  add_alert_streams(config, stream_use_of(definitions));
  for (const auto& [name, sink] : definitions.sinks()) merger.add_sink(name, sink.section);
  for (const auto& [name, mapping] : definitions.mappings())
    merger.add_mapping(name, mapping.section);
  if (!config.rules.empty()) add_dead_letters(config.streams);
  return config;
}

}  // namespace naru::broker
