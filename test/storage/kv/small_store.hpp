// test/storage/kv/small_store.hpp
//
// A RocksKv with small buffers, and numbered rows for it.
#pragma once

#include <catch2/catch.hpp>
#include <memory>
#include <string>

#include "storage/kv/rocks_kv.hpp"
#include "test/storage/kv/scratch_directory.hpp"

namespace naru::storage::rocks_kv_test {

inline RocksOptions small_options(const ScratchDirectory& scratch) {
  RocksOptions options;
  options.directory = scratch.path("store");
  options.write_buffer_bytes = 1 << 20;
  return options;
}

inline std::unique_ptr<RocksKv> open(const RocksOptions& options) {
  auto opened = RocksKv::open(options);
  if (!opened) FAIL(opened.error().text);
  return std::move(*opened);
}

inline Bytes key_of(unsigned n) {
  auto digits = std::to_string(n);
  return Bytes(6 - digits.size(), '0') + digits;
}

inline void put(KvStore& store, unsigned n, Durability durability, Family family = Family::meta,
                std::size_t size = 100) {
  Batch batch;
  batch.put(family, key_of(n), Bytes(size, 'v'));
  REQUIRE(store.commit(batch, durability).has_value());
}

// How many rows there are; they must be the first ones.
inline unsigned count_prefix(const KvStore& store, Family family = Family::meta) {
  unsigned n = 0;
  auto at = store.scan(family, "", "");
  for (; at->valid(); at->next(), ++n) CHECK(at->key() == key_of(n));
  CHECK(at->status().has_value());
  return n;
}

}  // namespace naru::storage::rocks_kv_test
