// storage/kv/torn_tail.hpp
//
// Tells a torn tail of RocksDB's write-ahead log from damage in its middle.
//
// A power loss can keep a file's length and lose its last pages. RocksDB accepts a log that is too
// short, but reports this shape as corruption. Its other recovery modes would also accept damage in
// the middle, and drop the acknowledged writes after it.
//
// inspect_logs() reads files, one whole log at a time; scan_log() is pure. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::storage {

struct LogScan {
  std::size_t valid_bytes = 0;           // Up to the end of the last record before any damage.
  bool has_record_after_damage = false;  // A complete one, with correct checksums.
  // RocksDB takes a header of zeros for unused space, and skips its block without an error.
  bool damage_is_zeros = false;
};
LogScan scan_log(BytesView log);

struct TornTail {
  std::string path;
  std::uint64_t valid_bytes = 0;
  std::uint64_t file_bytes = 0;
};

struct LogDamage {
  // The damaged ends of the logs. Empty if a valid record follows the first damage in any log.
  std::vector<TornTail> tails;
  std::string zeroed_log;  // The path of a log whose damage_is_zeros; empty if there is none.
};
// A log that cannot be read counts as intact; RocksDB reports that error.
// If `is_unsynced` is set, everything after the first damage counts as a torn tail.
LogDamage inspect_logs(const std::string& store_directory, bool is_unsynced = false);

// Copies the tail into a new file in `directory`, and then cuts it off. Returns that file's path.
// REQUIRES: the store is not open for writing.
Result<std::string> set_tail_aside(const TornTail& tail, const std::string& directory);

}  // namespace naru::storage
