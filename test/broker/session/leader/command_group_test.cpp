// test/broker/session/leader/command_group_test.cpp
//
// Goal: of the commands of a group the newest alone is open, on disk and towards the device.
// Method: the core of one shard and one connection; commits are answered when the test says so.

#include "broker/session/front/front.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::command_group_test {
namespace {

using namespace command_dialogue;  // NOLINT: what it is for.

// What the units on their way put into a queue.
storage::MessageRef queued(Bench& bench) {
  for (const storage::CommitUnit& unit : bench.core.output().units) {
    if (unit.message) return storage::Message::decode(*unit.message);
  }
  return nullptr;
}

void read_back(Bench& bench, const storage::MessageRef& message) {
  const auto fetches = std::exchange(bench.core.output().fetches, {});
  REQUIRE(fetches.size() == 1);
  bench.core.on_fetched({fetches[0], {message}});
  bench.core.end_turn();
}

}  // namespace

TEST_CASE("LaneShard lets the newest command of a group take the place of those that are open",
          "[session][command]") {
  Bench bench;
  bench.submit("c1", "doors");
  bench.submit("c2", "lights");
  bench.submit("c3");
  bench.submit("c4", "doors");  // Before the first is on disk.
  bench.commit();
  CHECK(bench.state("c1") == CommandState::superseded);
  bench.submit("c5", "doors");
  bench.submit("c1", "doors");  // The same once more, not a new one.
  bench.commit_once(Errc::no_space);
  CHECK(bench.state("c4") == CommandState::queued);
  bench.submit("c6", "doors");
  bench.commit();
  CHECK(bench.state("c1") == CommandState::superseded);
  CHECK(bench.state("c2") == CommandState::queued);
  CHECK(bench.state("c3") == CommandState::queued);
  CHECK(bench.state("c4") == CommandState::superseded);
  CHECK(bench.lane().ledger().find(device, "c5") == nullptr);
  CHECK(bench.state("c6") == CommandState::queued);
  bench.connect(0);
  bench.subscribe();
  CHECK(bench.said(PacketType::publish).size() == 3);
}

TEST_CASE("Commands of one millisecond keep the order of their creation", "[session][command]") {
  Bench bench;
  bench.submit("c");
  bench.submit("b");
  bench.commit();
  bench.submit("a");
  bench.commit();
  Bytes order;
  for (const auto* row : bench.lane().ledger().open_of(device)) order += row->id;
  CHECK(order == "cba");
}

TEST_CASE("LaneShard sends a device that wakes the newest command of a group alone",
          "[session][command]") {
  Bench bench;
  bench.connect(for_ever);
  bench.subscribe();
  bench.commit();
  bench.core.front().closed(id);
  bench.core.end_turn();
  bench.commit();
  bench.submit("c1", "doors");
  const storage::MessageRef first = queued(bench);
  bench.commit();
  bench.core.front().opened(id, Peer{"here"});
  bench.connect_only(for_ever);
  const auto woken = test::outcomes_of(bench.core, bench.journal, {});
  bench.submit("c2", "doors");  // On its way while the device wakes up.
  bench.core.on_committed(woken);
  bench.core.end_turn();
  read_back(bench, first);
  CHECK(bench.said(PacketType::publish).empty());
  bench.commit();
  CHECK(bench.said(PacketType::publish).size() == 1);
  CHECK(bench.state("c1") == CommandState::superseded);
  CHECK(bench.state("c2") == CommandState::sent);
}

TEST_CASE("LaneShard offers a clean session the newest command of a group alone",
          "[session][command]") {
  Bench bench;
  bench.connect(0);
  bench.submit("c1", "doors");
  bench.commit();
  bench.submit("c2", "doors");
  bench.subscribe();
  CHECK(bench.said(PacketType::publish).empty());
  bench.commit();
  CHECK(bench.said(PacketType::publish).size() == 1);
  CHECK(bench.state("c1") == CommandState::superseded);
  CHECK(bench.state("c2") == CommandState::sent);
}

}  // namespace naru::broker::command_group_test
