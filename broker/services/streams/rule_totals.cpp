#include "broker/services/streams/rule_totals.hpp"

#include <algorithm>

#include "broker/calls/ask.hpp"
#include "broker/session/publish/publisher.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {

std::vector<RuleTotals> rules_on(ShardCore& core) {
  std::vector<RuleTotals> list;
  const RuleEngine& engine = core.publisher().rules();
  for (std::size_t place = 0; place < engine.rules().size(); ++place) {
    const Rule& rule = engine.rules()[place];
    if (rule.name.empty()) continue;
    list.push_back(
        {rule.name, rule.from, rule.stream, engine.counts()[place], !engine.is_disabled(place)});
  }
  return list;
}

void add_counts(std::vector<RuleTotals>& total, const std::vector<RuleTotals>& part) {
  // While a rule is being replaced, the shards' lists differ and can have its name twice.
  for (const RuleTotals& each : part) {
    const auto same = std::ranges::find(total, each.name, &RuleTotals::name);
    if (same == total.end()) {
      total.push_back(each);
      continue;
    }
    same->counts.matched += each.counts.matched;
    same->counts.taken += each.counts.taken;
    same->counts.dead_letters += each.counts.dead_letters;
    same->counts.passed_over += each.counts.passed_over;
    same->counts.skipped += each.counts.skipped;
    same->counts.lookup_misses += each.counts.lookup_misses;
    same->counts.odd_fields += each.counts.odd_fields;
    same->counts.unknown_fields += each.counts.unknown_fields;
    same->counts.dead_again += each.counts.dead_again;
  }
}

awaitable<std::vector<RuleTotals>> ask_rules(Control* control) {
  auto asking = ask_all<std::vector<RuleTotals>>(control, rules_on);
  const std::vector<std::vector<RuleTotals>> parts = co_await std::move(asking);
  std::vector<RuleTotals> rules;
  for (const std::vector<RuleTotals>& part : parts) add_counts(rules, part);
  co_return rules;
}

}  // namespace naru::broker
