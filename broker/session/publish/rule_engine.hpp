// broker/session/publish/rule_engine.hpp
//
// RuleEngine asks the rules about messages, and says what is to be appended to which stream.
//
// Sans-IO. Lives on one shard. Owned by Publisher; settings and counters must outlive it.
// Bounded by: one message at a time.
#pragma once

#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "broker/rules/rule.hpp"
#include "broker/session/context/shard_counters.hpp"
#include "broker/session/context/shard_settings.hpp"
#include "broker/session/context/topic_class.hpp"
#include "broker/session/hop/hops_to_lane.hpp"
#include "broker/session/publish/dead_letter.hpp"

namespace naru::broker {

// What rules have made of a message beyond its own size.
struct RuleCost {
  std::uint64_t steps = 0;      // Of a TurnBudget, for this shard and the lanes.
  std::size_t grown_bytes = 0;  // Of the appends.
};

class RuleEngine {
 public:
  RuleEngine(const ShardSettings& settings, RuleSet rules, ShardCounters& counters)
      : settings_(settings),
        rules_(std::move(rules)),
        counters_(counters),
        counts_(rules_.size()) {}

  // The counts of a place start again when it gets another rule.
  void replace(const RuleSet& rules);
  void on_time(StoreMillis now) { store_now_ = now; }
  // Asks the rules at these places, and adds the append that `topic` asks for unless that is null.
  // The appends are valid until the next call.
  std::span<hop::StreamAppend> ask_all(std::span<const std::size_t> places, const TopicClass* topic,
                                       const storage::MessageRef& kept,
                                       const storage::MessageView& received, Repeat repeat);
  // Returns what becomes of the dead letter. None if its rule leaves it out.
  std::span<hop::StreamAppend> ask_again(const DeadLetter& letter);
  // Returns a notice of an unmerged report for each state that the message was meant for.
  std::span<hop::StreamAppend> report_discarded(std::span<const std::size_t> places,
                                                const TopicClass& topic,
                                                const storage::MessageView& received);
  struct Preview {
    bool has_local_record = false;           // For a stream, in a lane that this node leads.
    bool has_local_report = false;           // For a state, in such a lane.
    std::span<hop::StreamAppend> notices{};  // Of unmerged reports, in case the message is refused.
  };
  // Returns what ask_all() would store. Counts only the cost.
  Preview preview(std::span<const std::size_t> places, const storage::MessageView& received);
  // Returns the cost since the last call.
  RuleCost take_cost() { return std::exchange(cost_, {}); }

  const RuleSet& rules() const { return rules_; }
  bool is_disabled(std::size_t place) const {
    return place < settings_.rules.disabled.size() && settings_.rules.disabled[place];
  }
  const std::vector<RuleCounts>& counts() const { return counts_; }  // By rule.

 private:
  // Adds what the rule at this place makes of the message to `appends_`. If a state rule cannot
  // take it, `unmerged` gets the appends that report this to the devices' lanes.
  void ask(std::size_t place, const storage::MessageRef& kept, const storage::MessageView& received,
           Repeat repeat, std::vector<hop::StreamAppend>* unmerged = nullptr);
  Rule::Outcome judge(const Rule& rule, const storage::MessageView& message,
                      const LookupTable* table);
  hop::StreamAppend append_of(const Rule& rule, Rule::Outcome&& outcome,
                              const storage::MessageRef& kept, Repeat repeat) const;
  const LookupTable* table_at(std::size_t place) const {
    return place < settings_.rules.tables.size() ? settings_.rules.tables[place].get() : nullptr;
  }
  // These add to `appends_` too.
  void ingest(const TopicClass& target, const storage::MessageView& received, Repeat repeat);
  void redrive(const DeadLetter& letter);
  hop::StreamAppend back_to_stream(const DeadLetter& letter, const SinkNote& was) const;

  const ShardSettings& settings_;
  RuleSet rules_;
  ShardCounters& counters_;
  std::vector<RuleCounts> counts_;
  std::vector<hop::StreamAppend> appends_;  // The result of ask_all().
  RuleCost cost_;
  StoreMillis store_now_ = 0;
};

}  // namespace naru::broker
