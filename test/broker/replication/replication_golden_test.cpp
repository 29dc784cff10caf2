// The bytes of feature level 2 and store format 2, which every later release has to read.
#include <catch2/catch.hpp>

#include "broker/replication/host/peer_messages.hpp"
#include "broker/replication/log/log_rows.hpp"
#include "storage/kv/mem_kv.hpp"
#include "storage/tables/schema.hpp"
#include "test/support/golden.hpp"

namespace naru::broker::replication_golden_test {
namespace {

namespace raft = cluster::raft;

raft::Configuration sample_configuration() { return {9, {1, 2, 3}, {4}}; }

raft::Entry sample_entry() { return {3, 70'000, std::make_shared<const Bytes>("data"), {}}; }

std::vector<peer::Message> sample_messages() {
  cluster::NodeAt node;
  node.node.bytes[0] = 7;
  node.address.port = 7883;
  return {raft::VoteRequest{3, {2, 900}, true, false},
          raft::VoteResponse{3, true, true, false},
          raft::Append{
              3, {2, 900}, 899, 902, 800, {sample_entry(), {3, 0, {}, sample_configuration()}}},
          raft::AppendResponse{3, raft::AppendResponse::Result::mismatch, 900, 2, 950},
          raft::TimeoutNow{3},
          peer::SnapshotChunk{3, {2, 900}, sample_configuration(), 77, 1, true, "rows"},
          peer::SnapshotAck{77, true},
          peer::Admit{node},
          peer::Describe{{"a", true, true, false}},
          peer::Remove{4},
          peer::PreferLeader{{7, 200}, 2},
          peer::Name{"naru-0"},
          peer::Report{{3, 1}, 2, false, true, {{7, {2, 900}}}, {{256, 3, true}}},
          peer::RestartLanes{{{7, {70'000, 2}}}},
          peer::SharedPayload{"name", "bytes"},
          peer::PayloadMissing{"name"},
          peer::SharingChunk{{3, {2, 900}, sample_configuration(), 77, 1, true, "rows"},
                             {{"name", "bytes"}}},
          peer::Rests{{{256, {3, 900}}}},
          peer::Beat{{{70'000, std::make_shared<const Bytes>("\1data")}}, "rows"},
          peer::Damaged{},
          peer::Replaceable{3},
          peer::DiskTime{800, true}};
}

// The first block of a replica that has one entry.
Bytes sample_block() {
  raft::State state;
  state.term = 3;
  state.is_complete = true;
  state.configuration = sample_configuration();
  return storage::encode_row(LogBlock{{{7, {state, 1, {sample_entry()}, false}, 1}}});
}

Result<StoredLogs> read_blocks(const std::vector<std::pair<std::uint64_t, Bytes>>& blocks) {
  storage::Batch rows;
  for (const auto& [number, value] : blocks)
    rows.put(storage::Family::log, block_key(number), value);
  storage::MemKv store;
  REQUIRE(store.commit(rows, storage::Durability::synced).has_value());
  return read_logs(store);
}

}  // namespace

TEST_CASE("Replication messages and log rows keep their bytes", "[replication][golden]") {
  test::Golden golden{"test/broker/replication/golden.txt"};
  const std::vector<peer::Message> messages = sample_messages();
  REQUIRE(messages.size() == std::variant_size_v<peer::Message>);
  for (const peer::Message& message : messages) {
    peer::Frame frame{70'000, {}};
    frame.add(200, message);
    Bytes bytes;
    encode_fields(frame, bytes);
    golden.compare("frame " + std::to_string(message.index()), bytes);
    CHECK(frame.messages.each([&](BytesView encoded) {
      cluster::GroupId group = 0;
      peer::Message decoded;
      return peer::decode_message(encoded, group, decoded) && group == 200 &&
             decoded.index() == message.index() &&
             !peer::decode_message(encoded.substr(0, encoded.size() - 1), group, decoded);
    }));
  }
  golden.compare("claims", peer::encode_leader_mail(
                               peer::Claims{5, {{200, 3, sample_configuration(), {1, 2}}}}));
  golden.compare("claims seen", peer::encode_leader_mail(peer::ClaimsSeen{5}));
  golden.compare("block key", block_key(70'000));
  golden.compare("block", sample_block());
  Bytes with_batches = "block";
  add_batches({{std::make_shared<const Bytes>("\3zstd")}, {{1, 0, {0, 300, 200}}}}, with_batches);
  golden.compare("block with batches", with_batches);
  const OriginRow origin{{1, 2, 3, 4}, "stream", "rule", 900, 31};
  golden.compare("origin key", origin_key(200, origin));
  golden.compare("origin", storage::encode_row(origin));
  golden.compare("payload key", payload_key("name"));
  golden.compare("arrivals key", arrivals_key(200));
  golden.compare("arrivals", storage::encode_row(ArrivalsRow{{origin}}));
  CHECK(golden.left_over().empty());
}

TEST_CASE("A log is read from its blocks, and refused if one is damaged", "[replication]") {
  const Bytes block = sample_block();
  const auto logs = read_blocks({{5, block}, {6, block}});
  REQUIRE(logs.has_value());
  CHECK(logs->next_block == 7);
  REQUIRE(logs->groups[7].entries.size() == 1);
  CHECK(*logs->groups[7].entries[0].data == "data");
  CHECK(logs->groups[7].applied == 1);

  CHECK(read_blocks({{5, block}, {7, block}}).error().code == Errc::corrupt);
  CHECK(read_blocks({{5, block.substr(0, block.size() - 2)}}).error().code == Errc::corrupt);
}

}  // namespace naru::broker::replication_golden_test
