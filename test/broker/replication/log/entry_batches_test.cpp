// test/broker/replication/log/entry_batches_test.cpp
//
// A batch reaches a follower's disk as its leader has packed it, and stores no entry that the log
// does not have.
#include <catch2/catch.hpp>

#include "broker/replication/host/beat_table.hpp"
#include "broker/replication/host/timed_blocks.hpp"
#include "broker/replication/log/log_rows.hpp"
#include "storage/kv/mem_kv.hpp"

namespace naru::broker::entry_batches_test {
namespace {

namespace raft = cluster::raft;

constexpr std::size_t entry_bytes = 2'000;

// Group N has one entry, which repeats the Nth letter.
struct Sent {
  Sent() {
    for (cluster::GroupId group = 0; group < 3; ++group) {
      const raft::EntryData data = BatchSlice{0, group * entry_bytes, entry_bytes}.in({batch});
      REQUIRE(
          writer.add(group, raft::Append{3, {2, 0}, 0, 1, 0, {{3, 70, data, {}}}}, {&batch, 1}));
    }
  }

  const SharedBatch batch =
      pack_batch(Bytes(entry_bytes, 'a') + Bytes(entry_bytes, 'b') + Bytes(entry_bytes, 'c'));
  BeatWriter writer;
};

LogBlock receive(const peer::Beat& sent) {
  LogBlock block;
  const auto add = [&](cluster::GroupId group, peer::Message& row) {
    block.saves.push_back({group, {{}, 1, std::get<raft::Append>(row).entries}, {}});
  };
  const Bytes frame = peer::encode_beat_frame(5, sent);
  REQUIRE(TimedBlocks{frame}.each([&](BytesView encoded) {
    cluster::GroupId group = 0;
    peer::Message message;
    return peer::decode_message(encoded, group, message) &&
           read_beat(std::get<peer::Beat>(message), add);
  }));
  return block;
}

Bytes row_of(LogBlock block) {
  const BlockBatches batches = take_batches(block);
  Bytes row = encode_block(block);
  add_batches(batches, row);
  return row;
}

Result<StoredLogs> read_row(BytesView row) {
  storage::Batch rows;
  rows.put(storage::Family::log, block_key(1), row);
  storage::MemKv store;
  REQUIRE(store.commit(rows, storage::Durability::synced).has_value());
  return read_logs(store);
}

}  // namespace

TEST_CASE_METHOD(Sent, "A follower stores a batch as it was packed", "[replication]") {
  REQUIRE(writer.beat().batches.size() == 1);
  const LogBlock block = receive(writer.beat());
  const Bytes row = row_of(block);
  CHECK(row.find(*batch->packed) != Bytes::npos);
  CHECK(row.size() < entry_bytes / 4);
  const Result<StoredLogs> logs = read_row(row);
  REQUIRE(logs.has_value());
  for (std::size_t group = 0; group < 3; ++group) {
    const raft::Entry& entry = logs->groups[group].entries.at(0);
    CHECK(*entry.data == Bytes(entry_bytes, static_cast<char>('a' + group)));
    CHECK(std::pair{entry.term, entry.time} == std::pair{raft::Term{3}, std::uint64_t{70}});
  }
  for (std::size_t size = 1; size < row.size(); ++size)
    CHECK_FALSE(read_row(row.substr(0, size)).has_value());
}

TEST_CASE_METHOD(Sent, "A block with a part of a batch stores only that part", "[replication]") {
  LogBlock block = receive(writer.beat());
  block.saves.pop_back();
  const Bytes row = row_of(block);
  CHECK(row.find(*batch->packed) == Bytes::npos);
  CHECK(row.find("cccc") == Bytes::npos);
  CHECK(*read_row(row).value().groups[1].entries.at(0).data == Bytes(entry_bytes, 'b'));
}

TEST_CASE_METHOD(Sent, "A beat has only what its rows can express", "[replication]") {
  using Outcome = raft::AppendResponse::Result;
  const raft::Entry slice{3, 70, BatchSlice{0, 0, 1}.in({batch}), {}};
  CHECK_FALSE(writer.add(0, raft::Append{3, {}, 0, 1, 0, {slice}}, {}));
  CHECK_FALSE(writer.add(0, raft::Append{4, {}, 0, 1, 0, {slice}}, {&batch, 1}));
  CHECK_FALSE(writer.add(0, raft::Append{3, {}, 0, 1, 0, {{3, 0, nullptr, {}}}}, {&batch, 1}));
  const raft::Entry with_payload{3, 70, slice.data, {}, std::make_shared<raft::Attachment>()};
  CHECK_FALSE(writer.add(0, raft::Append{3, {}, 0, 1, 0, {with_payload}}, {&batch, 1}));
  CHECK_FALSE(writer.add(0, raft::AppendResponse{3, Outcome::mismatch, 9}, {}));
  CHECK_FALSE(writer.add(0, raft::AppendResponse{3, Outcome::synced, 9, 0, 12}, {}));
  peer::Beat beat = writer.beat();
  SECTION("a cut row") { beat.rows.pop_back(); }
  SECTION("no batch") { beat.batches.clear(); }
  SECTION("a short batch") { beat.batches[0].packed = std::make_shared<const Bytes>("\1ab"); }
  SECTION("an unknown group") { Encoder{beat.rows}(2U * cluster::group_count + 1, 3U, 9U); }
  CHECK_FALSE(read_beat(beat, [](cluster::GroupId /*group*/, peer::Message& /*row*/) {}));
}

TEST_CASE("A full beat takes heartbeats and no more entries", "[replication]") {
  const auto packed = [] { return std::make_shared<const Bytes>(entry_batch_bytes_max, 'x'); };
  BeatWriter writer;
  for (const bool is_taken : {true, true, false}) {
    const auto batch = std::make_shared<const raft::EntryBatch>(raft::EntryBatch{"a", packed()});
    const raft::Entry entry{3, 70, BatchSlice{0, 0, 1}.in({batch}), {}};
    const std::vector<SharedBatch> fresh{batch};
    CHECK(writer.add(0, raft::Append{3, {}, 0, 1, 0, {entry}}, fresh) == is_taken);
  }
  CHECK(writer.add(0, raft::Append{3, {}, 0, 1, 0, {}}, {}));
}

TEST_CASE("An entry that stays in its log lets go of its batch", "[replication]") {
  SharedBatch batch = pack_batch("firstsecond");
  const std::weak_ptr<const raft::EntryBatch> kept = batch;
  raft::Log log{{}, {}};
  log.append({1, 0, BatchSlice{0, 5, 6}.in({std::exchange(batch, {})}), {}});
  log.detach_old_entries();
  CHECK_FALSE(kept.expired());
  log.detach_old_entries();
  CHECK(kept.expired());
  CHECK(*log.at(1).data == "second");
}

}  // namespace naru::broker::entry_batches_test
