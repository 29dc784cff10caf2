// storage/kv/sync_mark.hpp
//
// A write-ahead log that was deleted or shortened looks like one that a crash has ended. So the
// file `synced` in the store names a point that was synced. The file itself is not synced: it may
// be behind or missing, but it is never ahead.
//
// File IO, on any thread. Errors are ignored.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "storage/base/clock.hpp"

namespace naru::storage {

// The sequence number reveals a deleted log. The size reveals a shortened one also if a compaction
// has put a later sequence number into the manifest.
struct SyncPoint {
  std::uint64_t sequence = 0;
  std::uint64_t log_number = 0, log_bytes = 0;
};

class SyncMark {
 public:
  // It writes at most once in each `interval`.
  SyncMark(const std::string& directory, Duration interval);
  SyncMark(const SyncMark&) = delete;
  SyncMark& operator=(const SyncMark&) = delete;
  ~SyncMark();

  void set(const SyncPoint& point);
  // Returns true if the store, whose last sequence number this is, ends before a valid mark.
  static bool is_ahead(const std::string& directory, std::uint64_t sequence);

 private:
  const int file_;
  const Duration interval_;
  std::atomic<Instant> next_{};
};

}  // namespace naru::storage
