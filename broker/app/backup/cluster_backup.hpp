// broker/app/backup/cluster_backup.hpp
//
// ClusterBackup writes the backup of a whole cluster to a directory of this node. It asks the
// leaders how far their lanes are, and takes checkpoints from as few members as have all lanes up
// to there, starting with this node. See BackupSource and broker/app/store/cluster_restore.hpp.
// A backup inside the data directory links the files of this node's checkpoint, and copies none.
// If one member's copy fails or is damaged, a replicated cluster is backed up again without it.
//
// Coroutines on shard 0. One object takes one backup.
#pragma once

#include <string>
#include <vector>

#include "broker/app/backup/backup_source.hpp"
#include "broker/app/store/cluster_restore.hpp"

namespace naru::broker {

class ClusterBackup {
 public:
  ClusterBackup(Control& control, BackupSource& own, RunFileWork run);

  awaitable<Result<BackupTold>> take(std::string directory);

 private:
  // Fills in the request's step and id.
  template <class C>
  awaitable<Result<typename C::Reply>> send(MemberNumber member, const char* step,
                                            BackupStep::Request request);
  template <class C>
  awaitable<Result<typename C::Reply>> send(MemberNumber member, const char* step) {
    return send<C>(member, step, {});
  }
  awaitable<Result<void>> send_to_all(const char* step);
  // Returns the index that each lane must have.
  awaitable<Result<std::vector<std::uint64_t>>> find_positions();
  awaitable<Result<void>> take_checkpoints();
  awaitable<Result<void>> take_retained();
  awaitable<void> keep_members_waiting();
  // Fills the parts' folders, and adds the files' checksums.
  awaitable<Result<void>> gather_parts();
  awaitable<Result<void>> link(const BackupPart* part, backup_files::StoredFile* file);
  awaitable<Result<void>> fetch(const BackupPart* part, backup_files::StoredFile* file);
  awaitable<Result<void>> take_firmware();
  awaitable<Result<void>> write(std::string directory);
  awaitable<Result<BackupTold>> attempt(std::string directory);
  // Notes that the error is a fault of this member's disk, and returns it.
  Error blame(MemberNumber member, Error error);

  Control& control_;
  BackupSource& own_;
  const RunFileWork run_;
  std::uint64_t id_;                   // Of the attempt.
  std::vector<MemberNumber> members_;  // The reachable ones, this node first.
  std::shared_ptr<std::filesystem::path> partial_ = std::make_shared<std::filesystem::path>();
  MemberNumber faulty_ = 0;  // Set by blame(). That member gives no copy.
  ClusterManifest manifest_;
  StoreMillis all_sent_at_ = 0;
};

}  // namespace naru::broker
