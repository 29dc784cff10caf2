// broker/backup/decision_log.hpp
//
// Reads and prunes the decisions of a destination. See decision_objects.hpp for their layout.
//
// Each call blocks. Any thread. A replay keeps the broker's own records in memory.
#pragma once

#include "broker/backup/backup_destination.hpp"
#include "broker/start/restore_terms.hpp"

namespace naru::broker {

// The replay leaves out what was decided after `until`. It fails if the destination is unreachable,
// and reports a missing or damaged object as a gap. The destination must outlive the result.
ReplayDecisions replay_from(BackupDestination& destination, std::optional<WallMillis> until);

// Deletes the runs that the restore of no remaining backup needs.
Result<void> prune_decisions(BackupDestination& destination, WallMillis oldest_backup_at);

}  // namespace naru::broker
