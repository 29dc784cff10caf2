// storage/tables/lane_data.hpp
//
// Says whether a store has data that would be lost if its node joined a cluster.
//
// Reads the store. Any thread.
#pragma once

#include <algorithm>
#include <array>

#include "storage/kv/kv_store.hpp"

namespace naru::storage {

// Also returns true if the store cannot be read. Recovery reports that error.
inline bool has_lane_rows(const KvStore& store) {
  constexpr std::array families{Family::session,  Family::cursor, Family::inbound,
                                Family::retained, Family::ledger, Family::stream};
  return std::ranges::any_of(families, [&](Family family) {
    const auto rows = store.scan(family, {}, {});
    return rows->valid() || !rows->status();
  });
}

}  // namespace naru::storage
