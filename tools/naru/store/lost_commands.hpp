// tools/naru/store/lost_commands.hpp
//
// A command is stored in several rows: its ledger row, its guard, its sender and its queued
// message. If a repair loses some of them, the others would deliver the command without a check.
//
// Reads and writes the repaired store of a stopped broker. Memory is bounded by the ledger.
#pragma once

#include "storage/base/clock.hpp"
#include "tools/naru/store/repair_safeguards.hpp"

namespace naru::tools {

// Cancels each open command whose guard or sender may have been in a gap, and deletes each queued
// command that has lost its ledger row.
Result<void> withdraw_incomplete_commands(storage::KvStore& store, Gaps gaps, WallMillis now);

}  // namespace naru::tools
