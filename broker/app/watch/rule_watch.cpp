// broker/app/watch/rule_watch.cpp
#include "broker/app/watch/rule_watch.hpp"

#include "storage/base/log.hpp"

namespace naru::broker {

void RuleWatch::update(const std::vector<RuleTotals>& rules, Instant now) {
  constexpr std::uint64_t messages_min = 20, percent_min = 90;
  constexpr Seconds quiet_max{600};
  std::map<Bytes, Watched> before = std::exchange(rules_, {});
  for (const RuleTotals& rule : rules) {
    // Old dead letters that fail again say nothing about the present messages.
    RuleCounts counts = rule.counts;
    counts.matched -= counts.dead_again;
    counts.dead_letters -= counts.dead_again;
    Watched& watched = rules_[rule.name] = before[rule.name];
    const bool was_rejecting = watched.is_rejecting;
    // A rule that is created again counts from 0.
    if (counts.matched < watched.base.matched || counts.dead_letters < watched.last.dead_letters)
      watched = {};
    const RuleCounts last = std::exchange(watched.last, counts);
    if (counts.dead_letters != last.dead_letters) watched.rejected_at = now;
    const std::uint64_t matched = counts.matched - watched.base.matched;
    const std::uint64_t rejected = counts.dead_letters - watched.base.dead_letters;
    const bool has_recovered =
        now != watched.rejected_at &&
        (counts.taken != last.taken || now - watched.rejected_at > quiet_max);
    const bool is_over = !rule.enabled || (was_rejecting && has_recovered);
    if (is_over || matched >= messages_min) {
      watched.is_rejecting = !is_over && 100 * rejected >= percent_min * matched;
      watched.base = counts;
    }
    if (watched.is_rejecting == was_rejecting) continue;
    log(was_rejecting ? Severity::notice : Severity::warning,
        was_rejecting ? "rule_not_rejecting" : "rule_rejecting",
        {{"rule", rule.name}, {"matched", matched}, {"dead_letters", rejected}});
  }
}

std::vector<std::string> RuleWatch::problems() const {
  std::vector<std::string> problems;
  for (const auto& [rule, watched] : rules_) {
    if (!watched.is_rejecting) continue;
    problems.push_back("rule " + rule +
                       " turns nearly all its messages into dead letters; see why with `naru "
                       "stream tail dead-letter`, and correct or disable the rule");
  }
  return problems;
}

}  // namespace naru::broker
