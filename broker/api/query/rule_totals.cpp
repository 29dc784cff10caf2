#include "broker/api/query/rule_totals.hpp"

#include "broker/session/shard_core.hpp"

namespace naru::broker {

std::vector<RuleTotals> rules_on(ShardCore& core) {
  std::vector<RuleTotals> list;
  const RuleEngine& engine = core.publisher().rules();
  for (const Rule& rule : engine.rules()) {
    const std::size_t place = list.size();
    list.push_back(
        {rule.name, rule.from, rule.stream, engine.counts()[place], !engine.is_disabled(place)});
  }
  return list;
}

void add_counts(std::vector<RuleTotals>& total, const std::vector<RuleTotals>& part) {
  if (total.empty()) {
    total = part;
    return;
  }
  for (std::size_t i = 0; i < total.size(); ++i) {
    total[i].counts.matched += part[i].counts.matched;
    total[i].counts.taken += part[i].counts.taken;
    total[i].counts.dead_letters += part[i].counts.dead_letters;
    total[i].counts.passed_over += part[i].counts.passed_over;
  }
}

}  // namespace naru::broker
