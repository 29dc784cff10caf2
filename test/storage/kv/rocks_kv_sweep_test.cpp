// test/storage/kv/rocks_kv_sweep_test.cpp
//
// Goal: where keys ascend, what nobody wants leaves the disk, and nothing else does.
// Method: many small tables that overlap no other; their files are counted.

#include <atomic>
#include <catch2/catch.hpp>
#include <chrono>
#include <filesystem>
#include <set>
#include <thread>

#include "storage/base/rng.hpp"
#include "test/storage/kv/small_store.hpp"

namespace naru::storage::rocks_kv_test::sweeping {
namespace {

namespace fs = std::filesystem;

// Every twentieth row waits for a client that sleeps; the others, until they are delivered.
class QueuedRows final : public RowFilter {
 public:
  void deliver() { delivered_ = true; }
  // Tables of twenty rows: of three, two are fetched late.
  void hold_some(bool holds) { holds_some_ = holds; }
  bool droppable(Family, BytesView key, BytesView) const override {
    const int number = std::stoi(Bytes{key});
    return delivered_ && number % 20 != 0 && !(holds_some_ && number / 20 % 3 != 0);
  }

 private:
  std::atomic<bool> delivered_ = false, holds_some_ = false;
};

std::set<fs::path> tables_of(const RocksOptions& options) {
  std::set<fs::path> tables;
  for (const auto& entry : fs::directory_iterator{options.directory}) {
    if (entry.path().extension() == ".sst") tables.insert(entry.path());
  }
  return tables;
}

// RocksDB compacts in the background.
template <class Condition>
bool comes_true(Condition condition) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{20};
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline) return false;
    std::this_thread::yield();
  }
  return true;
}

void sweep(RocksKv& store, unsigned end) {
  for (Bytes from = key_of(0); !from.empty();)
    from = store.sweep_journal(from, key_of(end)).value();
}

}  // namespace

TEST_CASE("RocksKv keeps no tables for ascending rows that were erased", "[rocks]") {
  const ScratchDirectory scratch;
  const auto options = small_options(scratch);
  const auto store = open(options);
  for (unsigned n = 0; n < 20; ++n) {
    put(*store, n, Durability::written, Family::inbound);
    Batch batch;
    if (n > 0) batch.erase(Family::inbound, key_of(n));
    REQUIRE(store->commit(batch, Durability::written).has_value());
    REQUIRE(store->flush().has_value());
  }
  CHECK(comes_true([&] { return tables_of(options).size() <= 5; }));
  CHECK(count_prefix(*store, Family::inbound) == 1);
}

TEST_CASE("RocksKv sweeps what was delivered from between what is still needed", "[rocks]") {
  constexpr unsigned rows = 800;
  const unsigned row_bytes = GENERATE(2'000u, 8'000u);  // In tables, in blob files.
  const ScratchDirectory scratch;
  QueuedRows filter;
  auto options = small_options(scratch);
  options.filter = &filter;
  const auto store = open(options);
  for (unsigned n = 0; n < rows; ++n) {
    put(*store, n, Durability::written, Family::journal, row_bytes);
    if (n % 20 == 19) REQUIRE(store->flush().has_value());
  }
  const auto tables = tables_of(options);
  sweep(*store, rows);
  CHECK(tables_of(options) == tables);  // A backlog is not written again.

  filter.deliver();
  const auto has = [&](unsigned n) { return store->get(Family::journal, key_of(n))->has_value(); };
  CHECK(comes_true([&] {
    sweep(*store, rows / 2);
    return !has(rows / 2 - 1);
  }));
  for (unsigned n = 0; n < rows; ++n) REQUIRE(has(n) == (n % 20 == 0 || n >= rows / 2));
  CHECK(comes_true([&] { return tables_of(options).size() <= tables.size() / 2 + 5; }));
}

TEST_CASE("RocksKv joins what is left of tables that were swept out of order", "[rocks]") {
  constexpr unsigned rows = 900;
  const ScratchDirectory scratch;
  QueuedRows filter;
  auto options = small_options(scratch);
  options.filter = &filter;
  const auto store = open(options);
  Rng rng{1};
  for (unsigned n = 0; n < rows; ++n) {
    Bytes value(n % 20 == 0 ? 10 : 1'000 - n / 2, '\0');  // Each table is smaller than the last.
    for (char& byte : value) byte = static_cast<char>(rng.next());
    Batch batch;
    batch.put(Family::journal, key_of(n), value);
    REQUIRE(store->commit(batch, Durability::written).has_value());
    if (n % 20 == 19) REQUIRE(store->flush().has_value());
  }
  filter.hold_some(true);
  filter.deliver();
  sweep(*store, rows);
  filter.hold_some(false);
  CHECK(comes_true([&] {
    sweep(*store, rows);
    return tables_of(options).size() <= 6;  // Up to three stay on level 0.
  }));
  for (unsigned n = 0; n < rows; n += 20) {
    REQUIRE(store->get(Family::journal, key_of(n))->has_value());
  }
}

}  // namespace naru::storage::rocks_kv_test::sweeping
