// test/broker/fleet/erasure/erasure_test.cpp
//
// Goal: an erasure hides exactly its records, and its row stays until they are rewritten.
// Method: a model store, on which the test applies the compaction filter itself.

#include <catch2/catch.hpp>

#include "broker/fleet/erasure/erasing_store.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::erasure_test {

using storage::Batch, storage::Family, storage::Message, storage::StreamsErased;

struct Lane {
  void commit(const Batch& rows) {
    REQUIRE(store.commit(rows, storage::Durability::synced).has_value());
  }
  void write(storage::Body body) {
    storage::CommitUnit unit;
    storage::write_record({{7, 1, 1}, std::move(body)}, unit);
    commit(unit.rows);
  }
  // The offset is also the time of receipt.
  void append(std::uint64_t offset, const Bytes& key, BytesView sender) {
    storage::MessageView view;
    view.stamp.received_at = offset;
    view.sender = sender;
    view.topic = view.payload = "secret";
    write(storage::StreamAppended{
        "s", offset, {key, offset, 0, {}, Message::encoded_of(Message::make(view))}});
  }
  void compact() {
    Batch rewritten;
    for (const auto rows = disk.scan(Family::stream, {}, {}); rows->valid(); rows->next()) {
      if (const auto value = index.replacement(rows->key(), rows->value()))
        rewritten.put(Family::stream, rows->key(), *value);
    }
    commit(rewritten);
  }
  bool finish(std::uint64_t serial) {
    const bool is_finished = index.finish(disk, serial, false).has_value();
    commit({});
    return is_finished;
  }
  // Returns '-' for each erased record and 'r' for each other one.
  Bytes read() const {
    Bytes marks;
    const auto rows =
        store.scan(Family::stream, storage::stream_key(7, "s", 0), storage::stream_key(7, "s", 99));
    for (; rows->valid(); rows->next()) marks += rows->value().empty() ? '-' : 'r';
    return marks;
  }
  bool is_pending_after_restart() const {
    ErasureIndex loaded;
    REQUIRE(loaded.load(disk).has_value());
    return loaded.pending() != 0;
  }

  storage::MemKv disk;
  ErasureIndex index;
  ErasingStore store{disk, index};
};

TEST_CASE("an erasure covers its device, times and offsets", "[erasure]") {
  const auto [erasure, expected] = GENERATE(table<StreamsErased, Bytes>({
      {StreamsErased{1, {"car"}, {{"s", 6}}}, "-r-r-r"},
      {StreamsErased{1, {"car", 0, UINT64_MAX, true}, {{"s", 6}}}, "-r---r"},
      {StreamsErased{1, {"car", 3, 3}, {{"s", 7, {2, 6}}}}, "rr-rr-"},
      {StreamsErased{1, {"gateway"}, {{"s", 7}}}, "rrrrrr"},
      {StreamsErased{1, {"car"}, {{"other", 7}}}, "rrrrrr"},
  }));
  Lane lane;
  lane.append(1, "car", "car");
  lane.append(2, "car2", "car2");
  lane.append(3, "car", "gateway");
  lane.append(4, "trailer", "car");
  lane.append(5, "", "car");
  lane.append(6, "car", "car");
  lane.write(erasure);
  CHECK(lane.read() == expected);
  lane.compact();
  CHECK(lane.is_pending_after_restart());
  CHECK(lane.finish(lane.index.pending()));
  CHECK_FALSE(lane.is_pending_after_restart());
  CHECK(lane.read() == expected);
}

TEST_CASE("an erasure outlasts a scrub that has missed its records", "[erasure]") {
  Lane lane;
  const auto fill = [&] {
    lane.append(1, "car", "car");
    lane.write(StreamsErased{1, {"car"}, {{"s", 2}}});
  };
  fill();
  const std::uint64_t serial = lane.index.pending();
  CHECK_FALSE(lane.finish(serial));

  lane.compact();
  Batch refill;
  refill.erase_range(Family::stream, storage::lane_prefix(7), storage::lane_prefix(8));
  lane.commit(refill);
  fill();
  CHECK(lane.finish(serial));
  CHECK(lane.index.pending() > serial);
  CHECK(lane.read() == "-");
}

}  // namespace naru::broker::erasure_test
