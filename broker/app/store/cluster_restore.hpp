// broker/app/store/cluster_restore.hpp
//
// The backup of a cluster is a directory with a checkpoint of the store of one or more members, and
// a manifest that assigns each lane to one of them. A restore merges them into the store of one new
// node. That node founds the new cluster, so its size does not depend on the old one's.
//
// File IO. Any thread, while no node runs on the data directory.
#pragma once

#include <string>
#include <vector>

#include "broker/app/store/backup.hpp"
#include "broker/app/store/backup_files.hpp"
#include "broker/start/cluster_merge.hpp"

namespace naru::broker {

struct BackupPart : MemberCopy {
  backup_files::StoredFiles files;

  std::string folder() const { return "node-" + std::to_string(node); }
};

struct ClusterManifest {
  std::uint32_t format = 0;
  std::string version;
  std::uint32_t term = 0;  // No lane has had a higher one.
  std::vector<BackupPart> parts;
  std::optional<bool> is_replicated{};   // Empty in a backup of an older release.
  backup_files::StoredFiles firmware{};  // Those of the node that has written the backup.

  // Returns nothing unless it is well-formed, and has each lane exactly once.
  static std::optional<ClusterManifest> parse(BytesView text);
  Bytes text() const;
  BackupFacts facts(const std::string& directory) const;
};

// After an error the data directory is as it was.
Result<BackupFacts> restore_cluster(const std::string& backup, const std::string& data,
                                    const RestoreTerms& terms);

}  // namespace naru::broker
