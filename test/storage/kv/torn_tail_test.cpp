// test/storage/kv/torn_tail_test.cpp
//
// Logs that RocksDB wrote, damaged at their end or in their middle.

#include "storage/kv/torn_tail.hpp"

#include <catch2/catch.hpp>
#include <filesystem>
#include <fstream>

#include "storage/kv/power_loss_fs.hpp"
#include "storage/kv/rocks_look.hpp"
#include "test/storage/kv/scratch_directory.hpp"

namespace naru::storage::torn_tail_test {
namespace {

void put(KvStore& store, int number, std::size_t bytes, Durability durability) {
  Batch batch;
  batch.put(Family::journal, std::to_string(1'000 + number), Bytes(bytes, 'v'));
  REQUIRE(store.commit(batch, durability).has_value());
}

int count_rows(const KvStore& store) {
  int count = 0;
  for (auto rows = store.scan(Family::journal, {}, {}); rows->valid(); rows->next()) ++count;
  return count;
}

std::string log_of(const std::string& directory) {
  for (const auto& file : std::filesystem::directory_iterator{directory}) {
    if (file.path().extension() == ".log" && file.file_size() != 0) return file.path();
  }
  return {};
}

}  // namespace

TEST_CASE("A log whose last page was lost opens with all synced rows", "[kv]") {
  // The unsynced record lies in one page, in two, or in several blocks.
  const std::size_t bytes = GENERATE(100u, 5'000u, 100'000u);
  const ScratchDirectory scratch;
  RocksOptions options;
  options.directory = scratch.path("store");
  {
    PowerLossFs power;
    RocksOptions watched = options;
    watched.file_system = power.file_system();
    const auto store = RocksKv::open(watched);
    REQUIRE(store.has_value());
    for (int n = 0; n < 10; ++n) put(**store, n, 100, Durability::synced);
    put(**store, 10, bytes, Durability::written);
    power.drop_unsynced({}, PowerLossFs::LogEnd::zeroed_page);
  }
  auto look = RocksLook::open(options);
  REQUIRE(look.has_value());
  CHECK(count_rows(**look) == 10);
  REQUIRE((*look)->torn_tails().size() == 1);
  const TornTail tail = (*look)->torn_tails().front();
  CHECK(std::filesystem::file_size(tail.path) == tail.file_bytes);  // Nothing is changed yet.
  look->reset();

  const auto aside = set_tail_aside(tail, scratch.path("."));
  REQUIRE(aside.has_value());
  CHECK(std::filesystem::file_size(*aside) == tail.file_bytes - tail.valid_bytes);
  const auto store = RocksKv::open(options);
  REQUIRE(store.has_value());
  CHECK(count_rows(**store) == 10);
}

TEST_CASE("Zeros in the middle of a log are corruption, unless it was not synced", "[kv]") {
  // From 0 they begin with a record's header, and RocksDB alone would skip the block.
  const std::streamoff from = GENERATE(0, 50, 32'768);
  const ScratchDirectory scratch;
  RocksOptions options;
  options.directory = scratch.path("store");
  {
    const auto store = RocksKv::open(options);
    REQUIRE(store.has_value());
    for (int n = 0; n < 400; ++n) put(**store, n, 100, Durability::written);
  }
  std::fstream{log_of(options.directory), std::ios::in | std::ios::out | std::ios::binary}
      .seekp(from)
      .write(Bytes(4'096, '\0').data(), 4'096);
  const auto look = RocksLook::open(options);
  REQUIRE_FALSE(look.has_value());
  CHECK(look.error().code == Errc::corrupt);

  options.has_unsynced_log = true;
  auto tolerant = RocksLook::open(options);
  REQUIRE(tolerant.has_value());
  const auto rows = count_rows(**tolerant);
  REQUIRE(set_tail_aside((*tolerant)->torn_tails().at(0), scratch.path(".")).has_value());
  tolerant->reset();
  CHECK(count_rows(*RocksKv::open(options).value()) == rows);
}

}  // namespace naru::storage::torn_tail_test
