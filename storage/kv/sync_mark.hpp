// storage/kv/sync_mark.hpp
//
// A write-ahead log that was deleted or shortened looks like one that a crash has ended. So the
// file `synced` in the store names a sequence number that was synced. The file itself is not
// synced: it may be behind or missing, but it is never ahead.
//
// File IO, on any thread. Errors are ignored.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "storage/base/clock.hpp"

namespace naru::storage {

class SyncMark {
 public:
  // It writes at most once in each `interval`.
  SyncMark(const std::string& directory, Duration interval);
  SyncMark(const SyncMark&) = delete;
  SyncMark& operator=(const SyncMark&) = delete;
  ~SyncMark();

  void set(std::uint64_t sequence);
  // Returns 0 if there is no valid mark.
  static std::uint64_t read(const std::string& directory);

 private:
  const int file_;
  const Duration interval_;
  std::atomic<Instant> next_{};
};

}  // namespace naru::storage
