// broker/app/node/behaviour_keeper.hpp
//
// BehaviourKeeper has the behaviour that is in force on a node, and records the cluster's in the
// record set. The record is therefore replicated and backed up, and a joining node gets it with the
// definitions. Once a node runs, only the record changes its behaviour; the option changes the
// record. cluster/lanes/behaviour_plan.hpp makes the decisions.
//
// Owned by ClusterMembership. start() runs before the shards, agree() on shard 0, and everything
// else on any thread.
#pragma once

#include <mutex>
#include <string>

#include "broker/api/call/control.hpp"
#include "broker/api/records/record_mirror.hpp"
#include "cluster/lanes/behaviour_plan.hpp"

namespace naru::broker {

class BehaviourKeeper {
 public:
  struct Start {
    std::optional<Behaviour> option;
    std::optional<Behaviour> stored;  // Among the node's stored definitions.
    FormatVersion format = 0;         // Of the cluster or the single node, before it rises.
    bool is_new = false;              // Set if this node brings no data and no membership.
  };
  void start(const Start& start);
  // Call it before agree(). The mirror must outlive shard 0.
  void use_mirror(RecordMirror& mirror) { mirror_ = &mirror; }

  void use_option(std::optional<Behaviour> option);
  // Returns the behaviour that the node must follow. If the record is missing, it stays as it is.
  Behaviour use_records(const storage::Definitions& records);
  // Call it once the rules and alerts follow that behaviour. Only then does the status show it.
  void on_applied(Behaviour behaviour);
  // Adds the behaviour to what the node stores for its next start, unless `format` implies it.
  storage::Definitions add_to(storage::Definitions stored, FormatVersion format) const;

  // Returns true if the option or the behaviour in force has yet to be recorded.
  bool needs_record(FormatVersion format) const;
  // Asks the other members, and writes the record if that is due and this node leads the record
  // set. Returns true if the format version may rise to `format`.
  awaitable<bool> agree(Control* control, FormatVersion format);

  Behaviour in_force() const;
  std::optional<Behaviour> option() const;
  // Says which members keep the option from taking effect. Empty if none does.
  std::string warning(const std::vector<MemberFacts>& members) const;

 private:
  awaitable<void> record(Control* control, Behaviour behaviour, bool must_be_new);

  RecordMirror* mirror_ = nullptr;
  mutable std::mutex mutex_;  // Guards the members below.
  Behaviour in_force_ = newest_behaviour;
  std::optional<Behaviour> option_;
  std::optional<Behaviour> recorded_;  // Empty without a record, and until the first records.
  std::vector<std::uint16_t> held_by_;
};

}  // namespace naru::broker
