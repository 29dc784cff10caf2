// broker/start/restore_terms.hpp
//
// What the caller of a restore decides, for one node and for a cluster. Values.
#pragma once

#include <functional>

#include "storage/base/clock.hpp"
#include "storage/kv/kv_store.hpp"

namespace naru::broker {

// Each restore leaves a record of this kind. Its name sorts after those of all earlier restores,
// and the newest record is never deleted.
inline constexpr BytesView restore_kind = "$restore";

struct ReplayedDecisions {
  std::uint64_t count = 0;
  WallMillis through = 0;  // The time of the last decision, or of the backup.
  Bytes gap{};             // Empty if none is known to be left out; else a sentence that says why.
};

// Writes the decisions that were made after the backup into the restored store.
using ReplayDecisions =
    std::function<Result<ReplayedDecisions>(storage::KvStore& store, WallMillis backup_at)>;

struct RestoreTerms {
  bool holds_commands = true;
  ReplayDecisions replay = nullptr;  // Null if there are no decisions to replay.
};

}  // namespace naru::broker
