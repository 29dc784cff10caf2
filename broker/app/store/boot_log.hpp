// broker/app/store/boot_log.hpp
//
// BootLog keeps a node's BootHistory in the file `boot` of the data directory.
//
// Any thread, after begin(). Owned by NodeStore.
#pragma once

#include <mutex>
#include <optional>
#include <string>

#include "broker/start/boot_history.hpp"

namespace naru::broker {

class BootLog {
 public:
  // See BootHistory.
  WallMillis begin(const std::string& data_directory, const BootHistory::Start& start);
  void date_boot(StoreMillis store_time, WallMillis wall);
  std::optional<BootHistory::Age> age_of(std::uint32_t incarnation, StoreMillis at,
                                         StoreMillis now) const;

 private:
  void write() const;

  std::string path_;
  mutable std::mutex mutex_;
  BootHistory history_;  // Guarded by mutex_.
};

}  // namespace naru::broker
