// test/storage/tables/stream_packs_test.cpp
//
// Goal: a reader cannot tell packed stream records from plain rows.
// Method: the same records are stored in both forms, and seeded ranges of both are compared.

#include "storage/tables/stream_packs.hpp"

#include <lz4.h>
#include <catch2/catch.hpp>

#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/rng.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"

namespace naru::storage::stream_packs_test {

std::map<Bytes, Bytes> rows_of(const std::unique_ptr<KvIterator>& at) {
  std::map<Bytes, Bytes> rows;
  for (; at->valid(); at->next()) rows.emplace(at->key(), at->value());
  return rows;
}

// Returns the pack as format 3 has it.
Bytes with_lz4(BytesView pack) {
  ByteReader in{pack.substr(1)};
  Bytes row{static_cast<char>(Packing::lz4)};
  ByteWriter{row}.leb(in.leb());
  const Bytes plain = decompress_zstd(in.rest()).value();
  ByteWriter{row}.leb(plain.size());
  const int size = static_cast<int>(plain.size()), bound = LZ4_compressBound(size);
  Bytes block(static_cast<std::size_t>(bound), '\0');
  const int written = LZ4_compress_default(plain.data(), block.data(), size, bound);
  return row.append(block, 0, static_cast<std::size_t>(written));
}

// Offsets 1 to 200, without 90 to 99. One record is larger than a pack.
void fill(MemKv& store, std::size_t pack_bytes, Packing packing = Packing::zstd) {
  Batch rows;
  StreamPacker packer{rows, 7, "s", pack_bytes};
  for (std::uint64_t offset = 1; offset <= 200; ++offset) {
    if (offset / 10 != 9)
      packer.add(offset, Bytes(offset == 50 ? 900 : 20, 'x') + std::to_string(offset));
  }
  packer.flush();
  REQUIRE(store.commit(std::exchange(rows, {}), Durability::synced).has_value());
  for (const auto& [key, value] : rows_of(store.scan(Family::stream, {}, {}))) {
    if (packing == Packing::lz4 && packing_of_row(value) == Packing::zstd)
      rows.put(Family::stream, key, with_lz4(value));
  }
  rows.put(Family::stream, consumer_key(7, "s", "reader"), "\2 is not a pack");
  REQUIRE(store.commit(rows, Durability::synced).has_value());
}

TEST_CASE("any range of packed records reads like plain rows", "[stream]") {
  MemKv plain, packed;
  fill(plain, 0);
  fill(packed, 500, GENERATE(Packing::lz4, Packing::zstd));
  CHECK(rows_of(packed.scan(Family::stream, {}, {})).size() < 20);
  CHECK(rows_of(scan_unpacked(packed, Family::stream, {}, {})) ==
        rows_of(plain.scan(Family::stream, {}, {})));
  Rng rng{1};
  for (std::uint64_t offset = 0; offset < 205; ++offset) {
    const Bytes from = stream_key(7, "s", offset), to = stream_key(7, "s", offset + rng.below(40));
    CHECK(rows_of(scan_unpacked(packed, Family::stream, from, to)) ==
          rows_of(plain.scan(Family::stream, from, to)));
    CHECK(get_unpacked(packed, from).value() == plain.get(Family::stream, from).value());
  }
}

TEST_CASE("a damaged pack is one unreadable row", "[stream]") {
  MemKv store;
  const Packing packing = GENERATE(Packing::lz4, Packing::zstd);
  fill(store, 500, packing);
  const Bytes key{store.scan(Family::stream, stream_key(7, "s", 1), {})->key()};
  const Bytes pack = store.get(Family::stream, key).value().value_or("");
  REQUIRE(pack.starts_with(static_cast<char>(packing)));
  for (std::size_t size = 1; size < pack.size(); ++size) {
    Batch cut;
    cut.put(Family::stream, key, pack.substr(0, size));
    REQUIRE(store.commit(cut, Durability::synced).has_value());
    CHECK(get_unpacked(store, key).value() == pack.substr(0, size));
  }
}

}  // namespace naru::storage::stream_packs_test
