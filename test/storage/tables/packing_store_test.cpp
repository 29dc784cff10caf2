// test/storage/tables/packing_store_test.cpp

#include <catch2/catch.hpp>

#include "storage/base/rng.hpp"
#include "storage/kv/fault_kv.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/lane_rows.hpp"
#include "storage/tables/packing_store.hpp"
#include "storage/tables/schema.hpp"

namespace naru::storage::packing_store_test {
namespace {

class FillingDisk final : public KvStore {
 public:
  Result<std::optional<Bytes>> get(Family family, BytesView key, Reach reach) const override {
    return rows_.get(family, key, reach);
  }
  std::unique_ptr<KvIterator> scan(Family family, BytesView from, BytesView to) const override {
    return rows_.scan(family, from, to);
  }
  Result<void> commit(const Batch& batch, Durability durability) override {
    if (is_full) return Error{Errc::no_space, "full"};
    return rows_.commit(batch, durability);
  }
  bool is_full = false;

 private:
  MemKv rows_;
};

RowTails::Rows rows_of(const KvStore& store, Family family, BytesView from = {},
                       BytesView to = {}) {
  RowTails::Rows rows;
  for (const auto at = store.scan(family, from, to); at->valid(); at->next())
    rows.emplace_back(at->key(), at->value());
  return rows;
}

Bytes changes_of(const KvStore& store) {
  Bytes all;
  for (const auto& [key, value] : rows_of(store, Family::session)) all += value;
  return all;
}

struct LaneModel {
  std::uint64_t first = 1, next = 1, state_stored_at = 0;

  void add_step(std::uint16_t lane, Rng& rng, Batch& batch) {
    const std::uint64_t step = rng.below(100);
    if (step == 0) {
      first += rng.below(next - first + 1);
      batch.erase_range(Family::stream, stream_key(lane, "s", 0), stream_key(lane, "s", first));
    } else if (step == 1) {
      batch.put(Family::stream, consumer_key(lane, device_rows_stream, "car"), "state");
      state_stored_at = next;
    } else if (step == 2 && state_stored_at != 0) {
      batch.erase_range(Family::session, state_changes_key(lane, 0),
                        state_changes_key(lane, state_stored_at));
    } else {
      const Bytes value =
          '\1' + std::to_string(next) + Bytes(step == 3 ? 5'000 : rng.below(400), 'v');
      batch.put(Family::stream, stream_key(lane, "s", next), value);
      batch.put(Family::session, state_changes_key(lane, next++), value.substr(0, 40));
    }
  }
};

TEST_CASE("A packing store reads like a plain one, through restarts and a full disk", "[tables]") {
  const auto seed = GENERATE(range<std::uint64_t>(1, 9));
  const std::size_t tail_bytes = seed * 30'000;
  Rng rng{seed};
  FillingDisk disk;
  MemKv plain;
  auto store = std::make_unique<PackingStore>(disk, tail_bytes);
  std::vector<LaneModel> lanes(1 + seed % 4 * 3);
  for (int commit = 0; commit < 600; ++commit) {
    Batch batch;
    std::vector<LaneModel> changed = lanes;
    for (std::uint64_t steps = rng.below(12); steps != 0; --steps) {
      const auto lane = static_cast<std::uint16_t>(rng.below(lanes.size()));
      changed[lane].add_step(lane, rng, batch);
    }
    disk.is_full = rng.chance(0.1);
    const bool defers = seed > 4 && rng.chance(0.8);
    if (store->commit(batch, defers ? Durability::deferred : Durability::synced) &&
        plain.commit(batch, Durability::synced))
      lanes = changed;
    if (!rng.chance(0.1)) continue;
    if (rng.chance(0.03) && store->drain()) REQUIRE(rows_of(disk, Family::log).empty());
    if (rng.chance(0.5) && store->sync_deferred()) {
      store = std::make_unique<PackingStore>(disk, tail_bytes);
      REQUIRE(store->load().has_value());
    }
    // Only a start reads the state changes, so their deferred deletion need not be visible.
    if (seed <= 4) REQUIRE(changes_of(*store) == changes_of(plain));
    for (std::uint16_t lane = 0; const LaneModel& each : lanes) {
      const Bytes from = stream_key(lane, "s", each.first),
                  to = stream_key(lane++, "s", each.first + rng.below(500));
      REQUIRE(rows_of(*store, Family::stream, from, to) ==
              rows_of(plain, Family::stream, from, to));
      REQUIRE(store->get(Family::stream, to).value() == plain.get(Family::stream, to).value());
    }
  }
  disk.is_full = false;
  REQUIRE(store->sync_deferred().has_value());
  CHECK(changes_of(*store) == changes_of(plain));
  CHECK(rows_of(disk, Family::log).size() < 300);
  CHECK(rows_of(disk, Family::stream).size() < rows_of(plain, Family::stream).size() / 3);
}

Batch report(std::uint64_t offset, std::size_t bytes = 100) {
  Batch batch;
  batch.put(Family::stream, stream_key(0, "s", offset), '\1' + Bytes(bytes, 'v'));
  batch.put(Family::retained, "topic", std::to_string(offset));
  return batch;
}

TEST_CASE("A power loss takes only the newest deferred commits, each of them whole", "[tables]") {
  FaultKv disk;
  PackingStore store{disk, 30'000};
  for (std::uint64_t offset = 1; offset <= 8; ++offset) {
    const Durability durability = offset == 5 ? Durability::synced : Durability::deferred;
    REQUIRE(store.commit(report(offset), durability).has_value());
    CHECK(rows_of(store, Family::stream).size() == offset);
  }
  CHECK(disk.counts().commits == 1);

  disk.power_loss();
  PackingStore restarted{disk, 30'000};
  REQUIRE(restarted.load().has_value());
  CHECK(rows_of(restarted, Family::stream).size() == 5);
  CHECK(restarted.get(Family::retained, "topic").value() == "5");
}

TEST_CASE("A packing store syncs what it cannot defer", "[tables]") {
  FaultKv disk;
  SECTION("a record that is too large for a tail") {
    PackingStore store{disk, 30'000};
    REQUIRE(store.commit(report(1, 5'000), Durability::deferred).has_value());
  }
  SECTION("more bytes than its bound") {
    PackingStore store{disk, 30'000};
    for (std::uint64_t offset = 1; offset <= PackingStore::deferred_bytes_max / 1'000; ++offset)
      REQUIRE(store.commit(report(offset, 1'000), Durability::deferred).has_value());
  }
  SECTION("anything, if it has no tails") {
    PackingStore store{disk};
    REQUIRE(store.commit(report(1), Durability::deferred).has_value());
  }
  CHECK(disk.counts().synced == 1);
}

}  // namespace

}  // namespace naru::storage::packing_store_test
