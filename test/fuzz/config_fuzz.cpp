// test/fuzz/config_fuzz.cpp
//
// Goal: no configuration makes its reader read out of bounds, and whatever is wrong is told with a
// line that there is. Method: the input is the file; its include_dir has the same one.
// It is also a definition of each kind.

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/config/config_file.hpp"
#include "broker/config/definition_merge.hpp"
#include "broker/config/definitions.hpp"
#include "broker/rules/rule.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;          // NOLINT: what it is about.
  using namespace naru::broker;  // NOLINT
  const SourceFile file{"c", {reinterpret_cast<const char*>(data), size}};
  const auto directory = [&](const std::string&) { return std::vector<SourceFile>{file}; };
  const ConfigOutcome outcome = parse_config(file, directory);
  const auto lines = static_cast<std::size_t>(std::ranges::count(file.text, '\n') +
                                              std::ranges::count(file.text, '\r') + 1);
  for (const Problem& each : outcome.problems) {
    NARU_CHECK(static_cast<std::size_t>(each.line) <= lines);
    NARU_CHECK(!each.text.empty());
  }
  const auto merge = [](Config base, const naru::storage::Definitions& records) {
    DefinitionSet definitions;
    for (const auto& [key, json] : records) {
      const auto [kind, name] = naru::storage::split_definition_key(key);
      definitions.define(kind, name, json);
    }
    DefinitionConflicts conflicts;
    return with_definitions(std::move(base), definitions, conflicts);
  };
  const Config defined = merge({}, {{"$rule/r", file.text}, {"$stream/s", file.text}});
  NARU_CHECK(defined.rules.size() == (file.text.empty() ? 0 : 1));
  for (const RuleConfig& rule : defined.rules) {
    NARU_CHECK(!rule.from.empty() && make_rule(text_of(rule)));
    NARU_CHECK(!rule.problem.empty() || faults_between(defined.rules, defined.streams).empty());
  }
  const Config alerting =
      merge({}, {{"$alert/a", file.text}, {"$trip/t", file.text}, {"$zone/z", file.text}});
  NARU_CHECK(static_cast<bool>(compile_alerts(alerting.alerts, alerting.trips)));
  NARU_CHECK(alerting.streams.size() == alerting.alerts.size() + alerting.trips.size());
  Config granting;
  granting.api_sink_host = {"*.test:443 secret=key"};
  granting.api_sink_secret = {"key s3cret"};
  granting = merge(granting, {{"$sink/k", file.text}, {"$stream/s", "{}"}});
  for (const SinkConfig& sink : granting.sinks) {
    NARU_CHECK(!sink.refusal.empty() || faults_of(sink).empty());
    NARU_CHECK((sink.directory + sink.keyfile + sink.service.keyfile).empty());
  }
  if (const auto entry = parse_acl_definition("e", file.text)) Acl{}.add_entry(*entry);
  if (const auto line = parse_user_definition("u", file.text))
    NARU_CHECK(line->find('\n') == std::string::npos);
  return 0;
}
