// tools/naru/config/try_rules.cpp
#include "tools/naru/config/try_rules.hpp"

#include "broker/app/pipeline/rule_book.hpp"

namespace naru::tools {

Result<std::vector<RuleVerdict>> try_rules(const broker::Config& config,
                                           const storage::MessageView& message) {
  std::vector<RuleVerdict> verdicts;
  for (const broker::RuleConfig& rule : config.rules) {
    broker::LookupTableRef table;
    if (!rule.lookup.empty()) {
      const auto read = broker::read_table(rule);
      if (!read) return Error{read.error().code, "rule " + rule.name + ": " + read.error().text};
      table = *read;
    }
    auto verdict = broker::try_rule(rule, table.get(), message);
    if (!verdict) return verdict.error();
    verdicts.push_back(std::move(*verdict));
  }
  return verdicts;
}

}  // namespace naru::tools
