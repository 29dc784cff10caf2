// test/broker/replication/log/payload_writes_test.cpp
#include "broker/replication/log/payload_writes.hpp"

#include <catch2/catch.hpp>

#include "storage/kv/commit_batch.hpp"

namespace naru::broker::payload_writes_test {

TEST_CASE("A broadcast among other messages gets one journal entry", "[replication]") {
  const auto broadcast = std::make_shared<const Bytes>("all");
  std::vector<storage::CommitUnit> units(9);  // Three lanes, each with it in the middle.
  for (std::size_t i = 0; i < units.size(); ++i)
    units[i].message = i % 3 == 1 ? broadcast : std::make_shared<const Bytes>("one");
  CHECK(group_by_message(units, {3, 0, 3, 3}) ==
        std::vector<std::size_t>{0, 3, 6, 1, 4, 7, 2, 5, 8});
  storage::CommitBatch batch;
  for (const storage::CommitUnit& unit : units) batch.add(unit, 0);
  CHECK(batch.entries() == 7);
}

TEST_CASE("A payload has one row until a checkpoint no longer needs it", "[replication]") {
  const StoredLogs logs;
  PayloadRows rows{logs};
  storage::MessageView view;
  view.payload = "payload";
  LogBlock block;
  for (LaneId lane = 0; lane < 3; ++lane) {
    LaneProposal proposal{lane, 1, {}, {{0, storage::Message::make(view)}}};
    proposal.records.add("record");
    PayloadPool::Interned interned;
    logs.payloads->name_payloads(proposal, interned);
    Bytes data;
    Encoder{data}(StoreMillis{1}, proposal.records);
    std::set<Bytes> missing;
    block.saves.emplace_back().raft.entries.emplace_back().attachment =
        logs.payloads->attach(data, missing);
  }
  CHECK(rows.bytes_in_memory() == view.payload.size());
  storage::Batch batch;
  CHECK(rows.write(block, batch) == view.payload.size());
  CHECK(rows.write(block, batch) == 0);
  rows.erase_others({payloads_of(block.saves[0].raft.entries[0])[0]->name}, batch);
  CHECK(batch.count() == 1);
  block.saves.clear();
  CHECK(rows.bytes_in_memory() == 0);
  rows.erase_others({}, batch);
  CHECK(batch.count() == 2);
}

}  // namespace naru::broker::payload_writes_test
