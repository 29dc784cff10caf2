// broker/app/node/cluster_backup.hpp
//
// ClusterBackup writes the backup of a whole cluster to a directory of this node. It asks the
// leaders how far their lanes are, and takes checkpoints from as few members as have all lanes up
// to there, starting with this node. See BackupSource and broker/app/store/cluster_restore.hpp.
//
// Coroutines on shard 0. One object takes one backup.
#pragma once

#include <string>
#include <vector>

#include "broker/app/node/backup_source.hpp"
#include "broker/app/store/cluster_restore.hpp"

namespace naru::broker {

class ClusterBackup {
 public:
  ClusterBackup(Control& control, BackupSource& own, RunFileWork run);

  awaitable<Result<BackupTold>> take(std::string directory);

 private:
  // Returns the body of the response.
  awaitable<Result<Bytes>> send(MemberNumber member, const char* step, Json request);
  awaitable<Result<void>> send_to_all(const char* step);
  // Returns the index that each lane must have.
  awaitable<Result<std::vector<std::uint64_t>>> find_positions();
  awaitable<Result<void>> take_checkpoints();
  awaitable<Result<void>> take_retained();
  awaitable<Result<void>> fetch(const BackupPart* part, backup_files::StoredFile* file);
  awaitable<Result<void>> write(std::string directory);

  Control& control_;
  BackupSource& own_;
  const RunFileWork run_;
  const std::uint64_t id_;
  std::vector<MemberNumber> members_;  // The reachable ones, this node first.
  std::shared_ptr<std::filesystem::path> partial_ = std::make_shared<std::filesystem::path>();
  ClusterManifest manifest_;
  StoreMillis all_sent_at_ = 0;
};

}  // namespace naru::broker
