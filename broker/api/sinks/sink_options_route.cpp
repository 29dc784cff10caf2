// broker/api/sinks/sink_options_route.cpp
//
// GET /v1/sink-options: the kinds, options, hosts and secret names for defining a sink.
#include <nlohmann/json.hpp>

#include "broker/api/sinks/sink_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/config/sink_definition.hpp"

namespace naru::broker {
namespace {

Json definable_kinds_json() {
  Json kinds = Json::array();
  for (const SinkKindRow& kind : sink_kinds()) {
    Json options = Json::array();
    for (const SinkOptionRow& row : definable_options(kind)) {
      const OptionSpec& spec = row.spec;
      options.push_back({{"key", spec.key},
                         {"help", spec.help},
                         {"default", spec.default_text},
                         {"words", spec.type == OptionType::boolean ? "false true" : spec.words},
                         {"repeats", spec.repeats},
                         {"secret", spec.secret}});
    }
    if (!options.empty()) kinds.push_back({{"kind", kind.name}, {"options", std::move(options)}});
  }
  return kinds;
}

}  // namespace

Answer get_sink_options(Call call) {
  const std::vector<HostGrant> grants = co_await call.control->sink_hosts();
  Json hosts = Json::array();
  for (const HostGrant& each : grants) {
    hosts.push_back(
        {{"host", each.pattern}, {"secrets", each.secrets}, {"node_aws", each.has_node_aws}});
  }
  const Json body{{"hosts", std::move(hosts)}, {"kinds", definable_kinds_json()}};
  co_return reply(body);
}

}  // namespace naru::broker
