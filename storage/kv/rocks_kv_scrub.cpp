// storage/kv/rocks_kv_scrub.cpp
//
// Rewrites all files of a store, so that erased bytes leave them.
#include <algorithm>
#include <set>

#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

struct FamilyFiles {
  std::set<std::uint64_t> numbers;
  std::uint64_t table_bytes = 0, blob_bytes = 0;
  int last_level = 1;  // A manual compaction ends there.
};

FamilyFiles list_files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData all;
  db.GetColumnFamilyMetaData(family, &all);
  FamilyFiles files{{}, all.size, all.blob_file_size};
  for (const auto& level : all.levels) {
    if (!level.files.empty()) files.last_level = std::max(files.last_level, level.level);
    for (const auto& table : level.files) files.numbers.insert(table.file_number);
  }
  for (const auto& blob : all.blob_files) files.numbers.insert(blob.blob_file_number);
  return files;
}

// A concurrent compaction can move old values below the levels that a pass rewrites.
Result<void> replace_files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                           const rocksdb::CompactRangeOptions& how, const FamilyFiles& old,
                           const std::function<Result<void>()>& release_blobs) {
  constexpr int passes_max = 4;
  const auto is_old = [&](std::uint64_t file) { return old.numbers.contains(file); };
  for (int pass = 0, last_level = old.last_level; pass < passes_max; ++pass) {
    const rocksdb::Status status = db.CompactRange(how, family, nullptr, nullptr);
    if (!status.ok()) return to_error(status, "scrub");
    if (auto released = release_blobs(); !released) return released;
    const FamilyFiles now = list_files(db, family);
    if (now.last_level <= last_level && std::ranges::none_of(now.numbers, is_old)) return {};
    last_level = now.last_level;
  }
  return Error{Errc::busy, "a file of '" + family->GetName() + "' was not rewritten"};
}

}  // namespace

Result<void> RocksKv::scrub(std::atomic<bool>& is_cancelled) {
  if (auto flushed = flush(); !flushed) return flushed;
  rocksdb::CompactRangeOptions how;
  how.exclusive_manual_compaction = false;  // Otherwise level 0 would fill up and stall commits.
  how.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  how.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  how.blob_garbage_collection_age_cutoff = 1;
  how.canceled = &is_cancelled;
  rocksdb::DB& db = *parts_->db;
  for (rocksdb::ColumnFamilyHandle* const family : parts_->families) {
    const FamilyFiles old = list_files(db, family);
    // Tables are replaced step by step, but a blob file stays until its last table is replaced.
    const std::uint64_t needed =
        std::min(old.table_bytes, 2 * db.GetOptions(family).max_compaction_bytes) +
        2 * old.blob_bytes + parts_->write_buffers->buffer_size();
    if (parts_->file_system->free_bytes() < needed) {
      return Error{Errc::no_space, "rewriting the store needs " + std::to_string(needed) +
                                       " bytes; free some disk space"};
    }
    const auto release = [this] { return parts_->release_journal_blobs(); };
    if (auto replaced = replace_files(db, family, how, old, release); !replaced) return replaced;
  }
  return {};
}

}  // namespace naru::storage
