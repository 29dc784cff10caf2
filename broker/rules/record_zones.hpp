// broker/rules/record_zones.hpp
//
// RecordZones finds the time zone of a stored record, for the times in it that state none. That is
// the zone of the rule that takes the same message to the device's state, or else of the rule that
// writes the stream. Sinks, history and erasure ask here, so that they read the same time.
//
// No IO. It never changes once it is made, so any thread may use it. It keeps the rules alive.
#pragma once

#include "broker/rules/rule_snapshot.hpp"

namespace naru::broker {

class RecordZones {
 public:
  using Zone = std::shared_ptr<const TimeZone>;  // Null for UTC.

  RecordZones() = default;
  RecordZones(const RuleSnapshot& rules, BytesView stream);

  Zone find(const storage::StreamRow& row) const;
  // Asks only the rules with `to $state`.
  Zone find_for_state(const storage::MessageView& message) const;

 private:
  struct Candidate {
    const Rule* rule = nullptr;
    LookupTableRef table;
  };
  Zone choose(std::span<const Candidate> candidates, const storage::MessageView& message) const;
  Zone zone_of(const Rule& rule) const;

  std::shared_ptr<const RuleSet> rules_;
  std::vector<Candidate> state_rules_, writers_;  // Each is empty unless one of them has a zone.
};

}  // namespace naru::broker
