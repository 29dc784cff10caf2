// broker/app/store/rollback.hpp
//
// These files in the data directory reveal that its store is rolled back; see decide_start().
//
//   rolled_back  Made by a restore, before a log's torn tail is cut off, before a corrupt store is
//                set aside, or by an operator who has copied a directory back. A restore writes its
//                RestoreRecord into it, and the others leave it empty.
//   backup.json  Shows that a backup was copied here without `naru store restore`.
//   unsynced     Exists while narud runs with `durability written`, and holds the kernel's boot id.
//                If it names an earlier boot, the machine stopped before narud did.
//   deferred     Exists from the first deferred write to a stream or a state until a clean stop.
//
// The modification time of the empty file `refused` is just after the last failed commit, or 0.
// Setting that time needs no disk space.
//
// The file hold_commands does for a disk snapshot what a restore does by default.
//
// File IO, on the thread that starts or stops the node. The commit thread calls mark_deferred() and
// mark_refused().
#pragma once

#include <optional>
#include <string>

#include "broker/start/restore_record.hpp"
#include "broker/start/start_decision.hpp"
#include "storage/base/result.hpp"
#include "storage/kv/kv_store.hpp"

namespace naru::broker {

// Returns the kernel's id of this boot, or an empty string.
std::string boot_id();

// Sets the marks that are files.
StoreMarks find_marks(const std::string& data_directory);
// Returns true if the file unsynced names an earlier boot.
bool has_unsynced_writes(const std::string& data_directory);

// Makes the file rolled_back unless it exists, and syncs it.
Result<void> mark_rolled_back(const std::string& data_directory, BytesView content = {});
// Returns nothing unless the store lacks acknowledged writes. A torn tail alone does not count:
// it follows any power loss, and a sound disk tears only writes that were not acknowledged.
std::optional<RestoreRecord> find_loss(const std::string& data_directory, const LastRun& last,
                                       bool has_lost_writes);

// Makes the file deferred, and syncs it.
Result<void> mark_deferred(const std::string& data_directory);

// Sets the time of the file `refused`, and syncs it. Logs the first failure.
void mark_refused(const std::string& data_directory, WallMillis until);

// The file `founder` makes the node create a cluster at its next start, whatever its members are.
Result<void> mark_founder(const std::string& data_directory);
bool is_founder(const std::string& data_directory);

// Returns the path of the file hold_commands, or an empty string if it does not exist.
std::string find_hold_request(const std::string& data_directory);
// Call when the start's first rows are synced.
void remove_hold_request(const std::string& data_directory);

// Call when the start's first rows are synced. Replaces the files with those of this run.
Result<void> mark_running(const std::string& data_directory, storage::Durability durability);

// Call when the last write of this run is synced.
void mark_stopped(const std::string& data_directory);

}  // namespace naru::broker
