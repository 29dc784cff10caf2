// broker/app/watch/backup_watch.hpp
//
// BackupWatch warns when the newest backup in backup_directory is overdue. It reads that directory,
// so it remembers nothing across a restart. Without the option it does nothing.
//
// Any thread; the directory is read on the backup thread, since a network mount can hang.
// Owned by NodeStatus.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <string>

#include "broker/app/store/node_store.hpp"
#include "broker/app/store/store_threads.hpp"
#include "broker/config/config.hpp"

namespace naru::broker {

class BackupWatch {
 public:
  BackupWatch(const Config& config, const NodeStore& store, const StoreThreads& threads)
      : config_(config), store_(store), threads_(threads) {}

  // Has the directory read soon, unless that is pending already.
  void request_scan(WallMillis now);
  void scan(WallMillis now);  // On the backup thread.
  // Returns an empty string unless a backup is overdue.
  std::string warning(WallMillis now) const;

 private:
  struct Found {
    std::optional<WallMillis> newest;
    std::string fault;  // Why the directory cannot be read.
  };

  const Config& config_;
  const NodeStore& store_;
  const StoreThreads& threads_;
  std::atomic<bool> is_scan_pending_{false};
  mutable std::mutex mutex_;
  std::optional<Found> found_;  // Empty until the first scan.
};

}  // namespace naru::broker
