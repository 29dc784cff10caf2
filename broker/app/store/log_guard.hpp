// broker/app/store/log_guard.hpp
//
// LogGuard saves the store's newest commits if another program, such as logrotate, deletes the
// write-ahead log of a running node. RocksDB would go on writing to the deleted file.
//
// check() is for one thread; the rest is for any. Owned by NodeStore.
#pragma once

#include <atomic>
#include <string>

#include "storage/base/log.hpp"
#include "storage/kv/rocks_kv.hpp"

namespace naru::broker {

class LogGuard {
 public:
  // Call once a second.
  void check(storage::RocksKv& store) {
    const Result<bool> replaced = store.replace_lost_log();
    const bool was_failing = is_failing_.exchange(!replaced);
    if (replaced && !*replaced) return;
    has_lost_log_ = true;
    if (replaced) return log(Severity::error, "store_log_deleted", {{"replaced", true}});
    if (was_failing) return;
    log(Severity::error, "store_log_deleted",
        {{"replaced", false}, {"error", replaced.error().text}});
  }

  // Each returns a sentence for the status, or an empty string.
  std::string problem() const {
    return is_failing_ ? "the store's write-ahead log was deleted and cannot be replaced; check "
                         "that the data directory still exists and has free space"
                       : "";
  }
  std::string warning() const {
    return has_lost_log_ ? "another program has deleted the store's write-ahead log; exclude "
                           "store/*.log from clean-up jobs"
                         : "";
  }

 private:
  std::atomic<bool> is_failing_{false};    // Set while the log cannot be replaced.
  std::atomic<bool> has_lost_log_{false};  // Never cleared.
};

}  // namespace naru::broker
