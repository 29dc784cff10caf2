// test/broker/session/leader/lane_command_test.cpp
//
// Goal: a command reaches a device that waits for it, ends, and is what the device was told it is,
// whatever the disk and the device's window do meanwhile. Method: the core of one shard and one
// connection; packets go in, and commits are answered when the test says so.

#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::lane_command_test {

using namespace command_dialogue;  // NOLINT: what it is for.

TEST_CASE("LaneShard lets a command expire though the disk was full when it was time",
          "[session][command]") {
  Bench bench;
  bench.submit("c1", 2'000);
  bench.commit();
  bench.turn(3'000);
  bench.commit_once(Errc::no_space);
  CHECK(bench.state("c1") == CommandState::queued);
  for (StoreMillis at = 4'000; at < 8'000; at += 1'000) {
    bench.turn(at);
    bench.commit();
  }
  CHECK(bench.state("c1") == CommandState::expired);
}

TEST_CASE("Front gives a clean session its commands as its window lets go", "[session][command]") {
  Bench bench;
  bench.connect(0, 1);
  bench.subscribe();
  for (const BytesView command : {"c1", "c2", "c3"}) {
    bench.submit(command);
    bench.commit();
  }
  for (const BytesView command : {"c1", "c2", "c3"}) {
    CAPTURE(command);
    const auto sent = bench.said(PacketType::publish);
    REQUIRE(sent.size() == 1);
    CHECK(bench.state(command) == CommandState::sent);
    bench.acknowledge(PacketType::puback, sent[0].first);
    bench.commit();
    CHECK(bench.state(command) == CommandState::delivered);
  }
}

TEST_CASE("Front does not send a command again that its device has just acknowledged",
          "[session][command]") {
  Bench bench;
  bench.connect(0);
  bench.subscribe();
  bench.submit("c1");
  bench.commit();
  const auto sent = bench.said(PacketType::publish);
  REQUIRE(sent.size() == 1);
  bench.acknowledge(PacketType::puback, sent[0].first);
  bench.subscribe();  // Before it is on disk that the device has it.
  bench.commit();
  CHECK(bench.said(PacketType::publish).empty());
}

TEST_CASE("Front does not send a command again whose acknowledgement comes right behind SUBSCRIBE",
          "[session][command]") {
  Bench bench;
  bench.connect(0);
  bench.subscribe();
  bench.submit("c1");
  bench.commit();
  const auto sent = bench.said(PacketType::publish);
  REQUIRE(sent.size() == 1);
  bench.hear(subscribe_packet() + acknowledgement(PacketType::puback, sent[0].first));
  bench.commit();
  CHECK(bench.said(PacketType::publish).empty());
  CHECK(bench.state("c1") == CommandState::delivered);
}

TEST_CASE("Front acknowledges a reply that is too late when it is on disk that it is",
          "[session][command]") {
  Bench bench;
  bench.connect(0);
  bench.submit("c1", 2'000);
  bench.commit();
  REQUIRE(bench.core.lanes().cancel(device, "c1", 2));  // Which is not on disk yet.
  bench.core.end_turn();
  bench.reply("c1", Qos::at_least_once);
  CHECK(bench.said(PacketType::puback).empty());
  SECTION("and not when the disk has no room for that") {
    bench.commit_once(Errc::no_space);
    const auto answers = bench.said(PacketType::puback);
    REQUIRE(answers.size() == 1);
    CHECK(is_failure(answers[0].second));
    CHECK(bench.state("c1") == CommandState::queued);
  }
  SECTION("which it is") {
    bench.commit();
    CHECK(bench.said(PacketType::puback).size() == 1);
    CHECK(bench.state("c1") == CommandState::cancelled);
  }
}

TEST_CASE("LaneShard does not send a command that was cancelled before the last run ended",
          "[session][command]") {
  Bench bench;
  const CommandState last = GENERATE(CommandState::cancelled, CommandState::queued);
  storage::SessionRow session;
  session.number = 5;
  session.expiry_s = for_ever;
  bench.lane().load_client(Bytes{device}, session);
  storage::CommandRow row;
  row.device = Bytes{device};
  row.id = "c1";
  row.payload = "null";
  row.expires_at = 60'000;
  row.steps = {{CommandState::queued, 1'000}};
  row.session = 5;
  row.queue_number = 1;
  if (last != CommandState::queued) row.steps.push_back({last, 1'000});
  bench.lane().ledger().put(row);
  SessionQueue::Entry entry;
  storage::MessageView view;
  view.qos = 1;
  view.topic = "vehicles/car1/commands/c1";
  entry.message = storage::Message::make(view);
  entry.options = 1;
  bench.lane().find_session(5)->queue.enqueue(1, std::move(entry), {});
  bench.core.start();
  bench.core.end_turn();
  bench.commit();
  bench.connect(for_ever);
  // What waits for its device is read from the disk first.
  const auto next = bench.lane().find_session(5)->queue.next_to_send();
  CHECK(next == (last == CommandState::queued ? 1U : 0U));
}

TEST_CASE("Front acknowledges a QoS 2 reply of a clean session when it is on disk",
          "[session][command]") {
  Bench bench;
  bench.connect(0);
  bench.subscribe();
  bench.submit("c1");
  bench.commit();
  bench.reply("c1", Qos::exactly_once);
  CHECK(bench.said(PacketType::pubrec).size() == 1);
  bench.acknowledge(PacketType::pubrel, 7);
  CHECK(bench.said(PacketType::pubcomp).empty());
  bench.commit();
  CHECK(bench.said(PacketType::pubcomp).size() == 1);
  CHECK(bench.state("c1") == CommandState::succeeded);
}

TEST_CASE("Front acknowledges a QoS 2 reply of a session that lives on when it is on disk",
          "[session][command]") {
  Bench bench;
  bench.connect(for_ever);
  bench.subscribe();
  bench.commit();
  bench.submit("c1");
  bench.commit();
  bench.reply("c1", Qos::exactly_once);
  CHECK(bench.said(PacketType::pubrec).empty());
  SECTION("and not when the disk has no room") {
    bench.commit_once(Errc::no_space);
    const auto answers = bench.said(PacketType::pubrec);
    REQUIRE(answers.size() == 1);
    CHECK(is_failure(answers[0].second));
  }
  SECTION("") {
    bench.commit();
    CHECK(bench.said(PacketType::pubrec).size() == 1);
    CHECK(bench.state("c1") == CommandState::succeeded);
  }
}

TEST_CASE("LaneShard queues a command for a session that subscribed when the disk was full",
          "[session][command]") {
  Bench bench;
  bench.connect(for_ever);
  bench.submit("c1");
  bench.commit();
  bench.subscribe();
  bench.commit_once();  // The subscription; now the command is to be queued.
  bench.commit_once(Errc::no_space);
  bench.turn(2'000);
  bench.commit();
  CHECK(bench.said(PacketType::publish).size() == 1);
}

TEST_CASE("LaneShard queues a command that was on its way to the disk when its device subscribed",
          "[session][command]") {
  Bench bench;
  bench.connect(for_ever);
  bench.subscribe();
  bench.submit("c1");
  bench.commit();
  CHECK(bench.said(PacketType::publish).size() == 1);
}

// One command fills the window, so that the next waits in the session's queue.
TEST_CASE("LaneShard does not send a command whose end is on its way to the disk",
          "[session][command]") {
  Bench bench;
  bench.connect(for_ever, 1);
  bench.subscribe();
  bench.commit();
  for (const BytesView command : {"c1", "c2", "c3"}) {
    bench.submit(command);
    bench.commit();
  }
  const auto first = bench.said(PacketType::publish);
  REQUIRE(first.size() == 1);
  REQUIRE(bench.core.lanes().cancel(device, "c2", 1));
  bench.acknowledge(PacketType::puback, first[0].first);
  CHECK(bench.said(PacketType::publish).empty());
  SECTION("which comes to be") {
    bench.commit();
    CHECK(bench.said(PacketType::publish).size() == 1);
    CHECK(bench.state("c2") == CommandState::cancelled);
    CHECK(bench.state("c3") == CommandState::sent);
  }
  SECTION("and sends it when that finds no room") {
    bench.commit_once(Errc::no_space);
    bench.turn(2'000);
    bench.commit();
    CHECK(bench.said(PacketType::publish).size() == 1);
    CHECK(bench.state("c2") == CommandState::sent);
    CHECK(bench.state("c3") == CommandState::queued);
  }
}

TEST_CASE("LaneShard queues at its start what the last run had no time to queue",
          "[session][command]") {
  Bench bench;
  storage::SessionRow session;
  session.number = 5;
  session.expiry_s = for_ever;
  bench.lane().load_client(Bytes{device}, session);
  bench.lane().find_session(5)->filters.put({Bytes{commands}, 1, 0});
  storage::CommandRow row;
  row.device = Bytes{device};
  row.id = "c1";
  row.payload = "null";
  row.expires_at = 60'000;
  row.steps = {{CommandState::queued, 1'000}};
  bench.lane().ledger().put(row);
  bench.core.start();
  bench.core.end_turn();
  bench.commit();
  CHECK(bench.lane().ledger().find(device, "c1")->session == 5);
}

TEST_CASE("LaneShard does not call a command sent that it drops as expired", "[session][command]") {
  Bench bench;
  bench.connect(for_ever);
  bench.subscribe();
  bench.commit();
  bench.submit("c1", 1'000);  // As old as the turn: it expires before it is in the queue.
  bench.commit();
  CHECK(bench.said(PacketType::publish).empty());
  CHECK(bench.state("c1") == CommandState::queued);
}

}  // namespace naru::broker::lane_command_test
