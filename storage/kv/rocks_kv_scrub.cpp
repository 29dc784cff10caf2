// storage/kv/rocks_kv_scrub.cpp
//
// Rewrites all files of a store, so that erased bytes leave them.

#include <algorithm>
#include <set>

#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

struct FamilyFiles {
  std::set<std::uint64_t> tables;
  std::uint64_t table_bytes = 0, last_blob = 0;
  int last_level = 1;  // A manual compaction ends there.
};

FamilyFiles list_files(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData all;
  db.GetColumnFamilyMetaData(family, &all);
  FamilyFiles files{{}, all.size};
  for (const auto& level : all.levels) {
    if (!level.files.empty()) files.last_level = std::max(files.last_level, level.level);
    for (const auto& table : level.files) files.tables.insert(table.file_number);
  }
  for (const auto& blob : all.blob_files)
    files.last_blob = std::max(files.last_blob, blob.blob_file_number);
  return files;
}

}  // namespace

// A concurrent compaction can move old values below the levels that a pass rewrites.
Result<void> RocksKv::Parts::replace_tables(Family which, std::atomic<bool>& is_cancelled) {
  constexpr int passes_max = 4;
  const FamilyFiles old = list_files(*db, family(which));
  const std::uint64_t needed =
      std::min(old.table_bytes, db->GetOptions(family(which)).max_compaction_bytes) +
      write_buffers->memory_usage();
  if (file_system->free_bytes() < needed) {
    return Error{Errc::no_space, "rewriting the store needs " + std::to_string(needed) +
                                     " bytes; free some disk space"};
  }
  const auto is_old = [&](std::uint64_t file) { return old.tables.contains(file); };
  for (int pass = 0, last_level = old.last_level; pass < passes_max; ++pass) {
    if (auto compacted = compact(which, {}, {}, 0, &is_cancelled); !compacted) return compacted;
    const FamilyFiles now = list_files(*db, family(which));
    if (now.last_level <= last_level && std::ranges::none_of(now.tables, is_old)) return {};
    last_level = now.last_level;
  }
  return Error{Errc::busy, "a file of '" + family(which)->GetName() + "' was not rewritten"};
}

Result<void> RocksKv::scrub(std::atomic<bool>& is_cancelled) {
  Result<void> step = flush();
  // The filter would also read the packs that are deleted, and some are deleted for their damage.
  if (step) step = parts_->replace_tables(Family::stream, is_cancelled);
  for (std::size_t n = 0; step && n < family_count_with_log;) {
    const auto family = static_cast<Family>(n);
    // A rewritten pack leaves its old bytes in a blob file. Too many of them take another round.
    parts_->upkeep.pack_budget =
        static_cast<std::int64_t>(parts_->file_system->free_bytes() / 4) + 1;
    parts_->upkeep.is_scrubbing = true;
    step = parts_->replace_tables(family, is_cancelled);
    parts_->upkeep.is_scrubbing = false;
    if (parts_->upkeep.pack_budget.exchange(0) > 0) ++n;
    if (!step) break;
    step = parts_->replace_blobs(family, list_files(*parts_->db, parts_->family(family)).last_blob,
                                 is_cancelled);
  }
  return step;
}

}  // namespace naru::storage
