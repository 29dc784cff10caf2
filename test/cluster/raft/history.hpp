// test/cluster/raft/history.hpp
//
// History records the leaders and the committed entries of a group, and checks each replica against
// them. It keeps the first violation.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "test/cluster/raft/model_disk.hpp"

namespace naru::cluster::raft::testing {

class History {
 public:
  static constexpr Position origin{1, 1};  // The base of a new group.

  // `starts` counts the starts of the node: it must not lead one term again after a restart.
  void check_leader(Node node, unsigned starts, const Group& group) {
    const auto [found, is_new] = leaders_.try_emplace(group.term(), node, starts);
    if (found->second != std::pair{node, starts}) fail("a term has two leaders");
    if (!is_new) return;
    for (Index index = group.log().base().index + 1; index <= commit(); ++index) {
      const bool is_required = at(index).committed_in < group.term();
      if (is_required && !group.log().contains({at(index).term, index})) {
        fail("a leader lacks a committed entry");
      }
    }
  }

  // Checks the committed entries after `checked`, and that the last one is still in place.
  void check_commit(const Group& group, Index checked) {
    const Log& log = group.log();
    if (group.commit() < checked || group.commit() > log.last().index) {
      return fail("a committed entry has vanished");
    }
    for (Index index = std::max(checked, log.base().index); index <= group.commit(); ++index) {
      if (index > commit()) record(log.at(index), group.term());
      if (log.position_at(index).term != at(index).term) fail("a committed entry has changed");
    }
  }

  void check_machine(const Machine& machine) {
    if (machine != at(machine.applied).machine) fail("the applied entries differ");
  }

  void fail(const char* violation) {
    if (violation_.empty()) violation_ = violation;
  }
  const std::string& violation() const { return violation_; }  // Empty if there is none.
  Index commit() const { return committed_.size(); }
  const std::vector<Configuration>& configurations() const { return configurations_; }

 private:
  struct Committed {
    Term term = 0;
    Term committed_in = 0;
    Machine machine;  // After the entry.
  };

  const Committed& at(Index index) const {
    return committed_.at(static_cast<std::size_t>(index - 1));
  }

  void record(const Entry& entry, Term term) {
    Machine machine = committed_.back().machine;
    machine.apply(entry);
    committed_.push_back({entry.term, term, machine});
    if (entry.configuration) configurations_.push_back(*entry.configuration);
  }

  std::map<Term, std::pair<Node, unsigned>> leaders_;
  std::vector<Committed> committed_{{origin.term, origin.term, {origin.index, 0}}};
  std::vector<Configuration> configurations_;  // The committed changes.
  std::string violation_;
};

}  // namespace naru::cluster::raft::testing
