// broker/app/store/backup.hpp
//
// A backup is a directory: a copy of the store as it was at one moment, the node's firmware
// files, and backup.json, which says of which format and which files it is, with their sizes and
// checksums. It is complete exactly when it has its name; while it is made it ends in ".partial".
//
// Edge: files. take_backup() beside a running node, on a thread of its own; restore_backup() where
// no node runs. Owned by nobody: functions and values.
// Bounded by: the disk. Files are linked where the file system can, else copied.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/start/restore_record.hpp"
#include "broker/start/restore_terms.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"
#include "storage/kv/rocks_kv.hpp"

namespace naru::broker {

struct Config;

inline constexpr const char* cluster_manifest_name = "cluster-backup.json";

struct BackupFacts {
  std::string directory;
  std::string node;     // Of which node, and
  std::string version;  // written by which release.
  WallMillis taken_at = 0;
  std::uint32_t format = 0;  // Of the store.
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;

  // A restore sets the rest.
  std::uint64_t held_commands = 0;
  std::uint64_t unchecked = 0;  // The files for which the backup has no checksum.
  bool is_cluster = false;      // Set for the backup of a whole cluster.
  bool is_member = false;       // Set for the backup of one node of a cluster.
  bool is_replica = false;      // Set if that cluster is replicated. The terms then do not apply.
  bool holds_commands = false;  // Set if the terms ask for that, and the format allows it.
  std::optional<bool> was_replicated{};  // Of a whole cluster, if its backup has recorded that.
  std::optional<ReplayedDecisions> replayed{};

  // Returns what the restored store lacks. Its start sets the end of the interval.
  RestoreRecord loss() const;
};

// Everything acknowledged before the call is in it. `facts` says of which node; the rest is
// filled in. facts.directory must be absolute and not exist, but for its last part.
Result<BackupFacts> take_backup(storage::RocksKv& store, const Config& config, BackupFacts facts);

// Makes a data directory of a backup. Refused: a data directory that is not empty, a newer
// format (Errc::newer), and a backup that lacks files or whose files differ from their checksums.
// After an error nothing is in the data directory.
Result<BackupFacts> restore_backup(const std::string& backup, const std::string& data,
                                   const RestoreTerms& terms);

// The last step of each restore: replays the decisions, holds the commands, and leaves the loss in
// the data directory for the first start. Adds its results to `facts`.
Result<void> finish_restore(storage::KvStore& store, const std::string& data,
                            const RestoreTerms& terms, BackupFacts& facts);

// Opens or creates a store on which no node runs, for a RestoredStore.
Result<std::unique_ptr<storage::RocksKv>> open_restored_store(const std::string& directory);
// Makes a new store that has only the retained messages and their clears.
Result<void> copy_retained_messages(const storage::KvStore& from, const std::string& directory);

}  // namespace naru::broker
