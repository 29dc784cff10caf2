// broker/replication/apply/directory_replica.hpp
//
// DirectoryReplica is the state machine of the cluster log. Each entry, and a snapshot, is a whole
// directory. Members that hold no replica get the directory from their peers.
#pragma once

#include <optional>

#include "broker/replication/host/replication_host.hpp"
#include "broker/replication/log/state_machine.hpp"

namespace naru::broker {

class DirectoryReplica final : public StateMachine {
 public:
  using OnApplied = std::function<void(const cluster::Directory&)>;

  // `stored` is empty until the first change after the cluster became replicated.
  DirectoryReplica(std::optional<cluster::Directory> stored, OnApplied on_applied)
      : on_applied_(std::move(on_applied)), applied_(std::move(stored)) {}

  bool prepare_entry(BytesView data, StoreMillis proposed_at) override;
  void prepare_erase() override {}  // A committed directory stays true.
  bool prepare_chunk(BytesView chunk, const storage::TimeShift& shift) override;
  void write(std::vector<storage::CommitUnit>& units) const override;
  void apply(std::span<const storage::CommitOutcome> outcomes) override;
  std::shared_ptr<SnapshotSource> open_snapshot() override;
  void load_snapshot(std::function<void(bool)> done) override { done(true); }

 private:
  OnApplied on_applied_;
  std::optional<cluster::Directory> applied_;
  std::optional<cluster::Directory> prepared_;
};

}  // namespace naru::broker
