// storage/kv/rocks_kv_filter.cpp: RowFilter in RocksDB's clothes.

#include "storage/kv/rocks_kv_parts.hpp"

namespace naru::storage {
namespace {

class RowsFilter final : public rocksdb::CompactionFilter {
 public:
  RowsFilter(const RowFilter& rows, Family family, Upkeep& upkeep)
      : rows_(rows), family_(family), upkeep_(upkeep) {}

  const char* Name() const override { return "NaruRowFilter"; }
  bool Filter(int, const rocksdb::Slice& key, const rocksdb::Slice& value, std::string* new_value,
              bool* is_changed) const override {
    if (std::optional<Bytes> replacement = rows_.replacement(to_view(key), to_view(value))) {
      upkeep_.pack_budget -= std::ssize(*replacement);
      *new_value = std::move(*replacement);
      *is_changed = true;
      return false;
    }
    return rows_.droppable(family_, to_view(key), to_view(value));
  }
  Decision FilterBlobByKey(int, const rocksdb::Slice&, std::string*, std::string*) const override {
    const bool must_read = family_ != Family::stream || upkeep_.pack_budget > 0;
    return must_read ? Decision::kUndetermined : Decision::kKeep;
  }

 private:
  const RowFilter& rows_;
  const Family family_;
  Upkeep& upkeep_;
};

class FilterFactory final : public rocksdb::CompactionFilterFactory {
 public:
  FilterFactory(const RowFilter& rows, Family family, Upkeep& upkeep)
      : rows_(rows), family_(family), upkeep_(upkeep) {}

  const char* Name() const override { return "NaruRowFilterFactory"; }
  // At a flush too: most of a journal is passed by every cursor before it leaves memory.
  bool ShouldFilterTableFileCreation(rocksdb::TableFileCreationReason reason) const override {
    return reason == rocksdb::TableFileCreationReason::kFlush ||
           reason == rocksdb::TableFileCreationReason::kCompaction;
  }
  std::unique_ptr<rocksdb::CompactionFilter> CreateCompactionFilter(
      const rocksdb::CompactionFilter::Context&) override {
    return std::make_unique<RowsFilter>(rows_, family_, upkeep_);
  }

 private:
  const RowFilter& rows_;
  const Family family_;
  Upkeep& upkeep_;
};

}  // namespace

std::shared_ptr<rocksdb::CompactionFilterFactory> make_filter_factory(const RowFilter& filter,
                                                                      Family family,
                                                                      Upkeep& upkeep) {
  return std::make_shared<FilterFactory>(filter, family, upkeep);
}

}  // namespace naru::storage
