// storage/tables/deleted_records.hpp
//
// Finds the stream records that are deleted but still take space. It needs no bookkeeping, so it is
// right after a restart too.
//
// Reads a few rows of each stream of each lane. Any thread.
#pragma once

#include <utility>
#include <vector>

#include "storage/kv/rocks_kv.hpp"

namespace naru::storage {

struct DeletedRecords {
  std::vector<std::pair<Bytes, Bytes>> ranges;  // Of keys.
  double bytes = 0;  // An estimate. Infinite if there is none, as for a stream that was emptied.
};

DeletedRecords find_deleted_records(const RocksKv& store);

}  // namespace naru::storage
