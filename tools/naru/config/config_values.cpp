// tools/naru/config/config_values.cpp
#include "tools/naru/config/config_values.hpp"

namespace naru::tools {
namespace {

Json value_of(const OptionSpec& spec, const OptionValue& value) {
  if (!spec.secret && std::holds_alternative<bool>(value)) return std::get<bool>(value);
  if (!spec.secret && spec.type == OptionType::integer) return std::get<std::int64_t>(value);
  return format_option(spec, value);
}

template <class Target, class Rows>
void add_options(Json& out, const Target& target, const Rows& rows) {
  for (const auto& row : rows) {
    Json& place = out[std::string{row.spec.key}];
    const std::vector<OptionValue> values = row.get(target);
    if (row.spec.repeats) place = Json::array();
    for (const OptionValue& value : values) {
      if (row.spec.repeats) {
        place.push_back(value_of(row.spec, value));
      } else {
        place = value_of(row.spec, value);
      }
    }
  }
}

template <class Target, class Rows>
Json named(const std::string& name, const Target& target, const Rows& rows) {
  Json out{{"name", name}};
  add_options(out, target, rows);
  return out;
}

template <class Section, class Rows>
Json named_list(const std::vector<Section>& sections, const Rows& rows) {
  Json list = Json::array();
  for (const Section& one : sections) list.push_back(named(one.name, one, rows));
  return list;
}

}  // namespace

Json config_values(const broker::Config& config) {
  std::vector<OptionRow<broker::Config>> global = broker::global_options();
  const auto& own = broker::own_options();
  if (config.per_listener_settings) {
    std::erase_if(global, [&](const auto& row) { return find_option(own, row.spec.key); });
  }
  Json values{{"global", Json::object()},     {"listeners", Json::array()},
              {"streams", Json::array()},     {"rules", Json::array()},
              {"sinks", Json::array()},       {"sources", Json::array()},
              {"connections", Json::array()}, {"cluster", Json{}},
              {"from_profile", Json::array()}};
  add_options(values["global"], config, global);
  for (const auto& each : values_from_profile(config)) values["from_profile"].push_back(each.key);
  for (const auto& one : config.listeners) {
    Json listener = named(broker::name_of(one), one, broker::listener_options());
    if (config.per_listener_settings) add_options(listener, one, own);
    values["listeners"].push_back(std::move(listener));
  }
  values["streams"] = named_list(config.streams, broker::stream_options());
  values["rules"] = named_list(config.rules, broker::rule_options());
  values["alerts"] = named_list(config.alerts, broker::alert_options());
  values["trips"] = named_list(config.trips, broker::trip_options());
  values["zones"] = named_list(config.zones, broker::zone_options());
  values["command_grants"] = named_list(config.command_grants, broker::command_grant_options());
  values["mappings"] = named_list(config.mappings, broker::mapping_options());
  for (const auto& one : config.sinks) {
    Json sink = named(one.name, one, broker::kind_of(one).options);
    sink["kind"] = broker::kind_of(one).name;
    values["sinks"].push_back(std::move(sink));
  }
  values["sources"] = named_list(config.sources, broker::source_options());
  values["connections"] = named_list(config.bridges, broker::bridge_options());
  const broker::ClusterConfig& cluster = config.cluster;
  if (!cluster.name.empty()) {
    values["cluster"] = named(cluster.name, cluster, broker::cluster_options());
  }
  return values;
}

Json judgement(const std::string& file, bool good, const std::vector<broker::Problem>& problems) {
  Json list = Json::array();
  for (const broker::Problem& each : problems) {
    list.push_back({{"kind", name_of(each.kind)},
                    {"file", each.file},
                    {"line", each.line == 0 ? Json{} : Json(each.line)},
                    {"text", each.text}});
  }
  return {{"file", file}, {"good", good}, {"problems", list}};
}

void print_problems(const std::string& file, const std::vector<broker::Problem>& problems,
                    bool json) {
  if (json) {
    print_json(judgement(file, false, problems));
    return;
  }
  for (const broker::Problem& each : problems) print_error(to_string(each));
}

}  // namespace naru::tools
