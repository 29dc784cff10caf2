// storage/kv/rocks_kv_sweep.cpp: tables that RocksDB would never write again.
//
// A table that overlaps no other goes from level to level as it is (a trivial move). Where keys
// ascend that is every table, and what was erased or is no longer wanted would stay in it for good.

#include <algorithm>
#include <span>

#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

constexpr std::size_t tables_a_step = 16;

class NoTrivialMove final : public rocksdb::SstPartitioner {
 public:
  const char* Name() const override { return "NaruNoTrivialMove"; }
  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest&) override {
    return rocksdb::kNotRequired;
  }
  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return false; }
};

class FirstLevelRewriter final : public rocksdb::SstPartitionerFactory {
 public:
  const char* Name() const override { return "NaruFirstLevelRewriter"; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context& context) const override {
    return context.output_level == 1 ? std::make_unique<NoTrivialMove>() : nullptr;
  }
};

struct Table {
  std::string name;
  Bytes last_key;
  std::uint64_t bytes;
  int level;
};

// In the order of their keys.
std::vector<Table> tables_of(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  rocksdb::ColumnFamilyMetaData all;
  db.GetColumnFamilyMetaData(family, &all);
  std::vector<Table> tables;
  for (const auto& level : all.levels) {
    for (const auto& file : level.files) {
      tables.push_back({file.name, file.largestkey, file.size, level.level});
    }
  }
  std::ranges::sort(tables, {}, &Table::last_key);
  return tables;
}

// With its neighbours on both sides, as many as are no larger than it together. Else each would
// leave a table of a few rows, and what is left of those that were swept before it would never
// meet.
std::vector<std::string> with_neighbours(std::span<const Table> tables, std::size_t n) {
  std::vector<std::string> names{tables[n].name};
  std::uint64_t room = tables[n].bytes;
  const auto take = [&](const Table& other) {
    if (other.level != tables[n].level || other.bytes > room) return false;
    room -= other.bytes;
    names.push_back(other.name);
    return true;
  };
  for (std::size_t behind = n + 1; behind < tables.size(); ++behind) {
    if (tables[behind].bytes > room / 2 || !take(tables[behind])) break;  // Its own turn comes.
  }
  for (std::size_t before = n; before > 0; --before) {
    if (!take(tables[before - 1])) break;
  }
  return names;
}

Result<void> rewrite(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family,
                     const std::vector<std::string>& names, int level) {
  rocksdb::CompactionOptions how;
  how.compression = rocksdb::kDisableCompressionOption;  // As the family has it.
  const auto status = db.CompactFiles(how, family, names, level);
  // RocksDB is moving one of them, or has just done so; the next sweep finds it there.
  if (status.ok() || status.IsAborted() || status.IsInvalidArgument()) return {};
  return to_error(status, "sweep");
}

}  // namespace

std::shared_ptr<rocksdb::SstPartitionerFactory> make_first_level_rewriter() {
  return std::make_shared<FirstLevelRewriter>();
}

Result<Bytes> RocksKv::sweep_journal(BytesView from, BytesView to) {
  rocksdb::ColumnFamilyHandle* const journal = parts_->family(Family::journal);
  const std::uint64_t needed =
      parts_->write_buffers->memory_usage() + std::uint64_t{parts_->write_buffers->buffer_size()};
  if (parts_->filter == nullptr || parts_->file_system->free_bytes() < needed) return Bytes{};

  std::vector<Table> tables = tables_of(*parts_->db, journal);
  std::erase_if(tables, [&](const Table& table) { return table.last_key >= to; });
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  std::size_t looked_at = 0;
  for (std::size_t n = 0; n < tables.size(); ++n) {
    const Table& table = tables[n];
    if (table.last_key < from) continue;
    if (++looked_at > tables_a_step) return table.last_key;
    rocksdb::PinnableSlice value;
    const auto status = parts_->db->Get(read, journal, table.last_key, &value);
    if (!status.ok() && !status.IsNotFound()) return to_error(status, "sweep");
    if (status.ok() &&
        !parts_->filter->droppable(Family::journal, table.last_key, to_view(value))) {
      continue;
    }
    const auto rewritten =
        rewrite(*parts_->db, journal, with_neighbours(tables, n), std::max(table.level, 1));
    if (!rewritten) return rewritten.error();
    return table.last_key + '\0';
  }
  return Bytes{};
}

}  // namespace naru::storage
