// broker/app/store/space_keeper.hpp
//
// SpaceKeeper returns the space of deleted data to the file system. RocksDB would do that only as
// new writes arrive, and a full disk gets none.
//
// Freeing space rewrites files. So the keeper waits until the gain outweighs those writes, unless
// the disk is short of space.
//
// Used on the housekeeper's thread. The store must outlive it.
#pragma once

#include <optional>

#include "broker/app/store/background_job.hpp"
#include "storage/base/clock.hpp"
#include "storage/kv/rocks_kv.hpp"
#include "storage/tables/packing_store.hpp"

namespace naru::broker {

class SpaceKeeper {
 public:
  SpaceKeeper(const Clock& clock, storage::RocksKv& store, storage::PackingStore& rows)
      : clock_(clock), store_(store), rows_(rows) {}

  // Call once a second. `is_short` is set while the disk is short of space.
  void tick(bool is_short);
  // Returns the start of the last run that has freed all that it could, whatever the cost.
  Instant freed_through() const { return freed_through_; }

 private:
  void free_space(bool is_short);
  Result<void> sweep_streams(bool is_short);
  Result<void> empty_logs(bool is_short);

  const Clock& clock_;
  storage::RocksKv& store_;
  storage::PackingStore& rows_;
  Instant ended_at_ = clock_.now();  // Of the last run.
  Duration took_{};
  std::atomic<Instant> freed_through_{Instant{}};
  // The store's number of deletions and `is_short`, when the streams were last examined.
  std::optional<std::pair<std::uint64_t, bool>> examined_;
  std::uint64_t logged_at_run_ = 0, logged_at_flush_ = 0;
  // Set after a deletion that is worth emptying the logs for. Cleared when they are emptied.
  bool logs_hold_deleted_ = false;
  std::string failure_;  // As last logged.
  BackgroundJob job_;
};

}  // namespace naru::broker
