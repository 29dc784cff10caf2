// test/broker/session/limit_edges_test.cpp
//
// Goal: the fixed limits of limits.md that a socket cannot hit exactly accept N and refuse N + 1.
// Method: the core of one shard with the default limits, whose output nobody reads and whose
// commits the test withholds.

#include <catch2/catch.hpp>

#include "test/broker/session/crowd.hpp"

namespace naru::broker::limit_edges_test {
namespace {

using mqtt::Qos;

constexpr std::size_t mib = std::size_t{1} << 20;

// Two clean sessions: a publisher, and a subscriber that never reads.
struct Bench : dialogue::Crowd {
  Bench() : Crowd{2} {
    send(subscriber, dialogue::subscribe({"t"}, Qos::at_least_once));
    REQUIRE_FALSE(std::exchange(*core.front().output(subscriber), {}).empty());  // The SUBACK.
  }
  void send(ConnectionId from, Bytes bytes) {
    unread[from] = std::move(bytes);
    int turns = 0;
    while (serve({from}) || !unread[from].empty()) REQUIRE(++turns < 1'000);
  }
  void publish(Qos qos, std::size_t payload_bytes) {
    mqtt::PublishHead head;
    head.qos = qos;
    if (qos != Qos::at_most_once) head.packet_id = ++last_packet_id;
    Bytes bytes;
    mqtt::encode_publish(bytes, mqtt::Version::v5, head, "t", {}, Bytes(payload_bytes, 'x'));
    send(publisher, std::move(bytes));
  }
  // Makes the subscriber's unsent output 4 MiB and `excess` bytes long.
  void fill_output(std::size_t excess) {
    constexpr std::size_t header_bytes = 8;  // Of a PUBLISH of about 1 MiB to the topic "t".
    for (int n = 0; n < 3; ++n) publish(Qos::at_most_once, mib - header_bytes);
    publish(Qos::at_most_once, mib - header_bytes + excess);
    REQUIRE(connection(subscriber).output.size() == 4 * mib + excess);
  }
  // Publishes 16 messages whose stored forms have 16 MiB and `excess` bytes in all. `held` is
  // a function that returns the bytes that count against the limit.
  void publish_16_mib(Qos qos, std::size_t excess, const auto& held) {
    for (int n = 0; n < 14; ++n) publish(qos, mib);
    const std::size_t before = held();
    publish(qos, mib);
    REQUIRE(held() > before + mib);
    const std::size_t header_bytes = held() - before - mib;
    publish(qos, 16 * mib - held() - header_bytes + excess);
  }
  const Connection& connection(ConnectionId which) {
    return *std::as_const(core.front()).find(which);
  }

  static constexpr ConnectionId subscriber = 2, publisher = 3;
  mqtt::PacketId last_packet_id = 0;
};

}  // namespace

TEST_CASE("QoS 0 is dropped above 4 MiB of unsent output", "[session][limits]") {
  const std::size_t excess = GENERATE(0u, 1u);
  Bench bench;
  bench.fill_output(excess);
  bench.publish(Qos::at_most_once, 0);
  CHECK(bench.core.counters().dropped_slow == excess);
  const bool is_written = bench.connection(Bench::subscriber).output.size() > 4 * mib + excess;
  CHECK(is_written == (excess == 0));
}

TEST_CASE("The queue of a clean session holds 16 MiB", "[session][limits]") {
  const std::size_t excess = GENERATE(0u, 1u);
  Bench bench;
  bench.fill_output(1);  // Further messages are queued.
  const auto held = [&] { return bench.connection(Bench::subscriber).outbound.waiting.bytes(); };
  bench.publish_16_mib(Qos::at_least_once, excess, held);
  CHECK(bench.core.counters().dropped_queue_full == excess);
  CHECK((held() == 16 * mib) == (excess == 0));
}

TEST_CASE("16 MiB of QoS 2 messages can await their PUBREL", "[session][limits]") {
  const std::size_t excess = GENERATE(0u, 1u);
  Bench bench;
  const auto held = [&] { return bench.connection(Bench::publisher).inbound.unreleased_bytes; };
  bench.publish_16_mib(Qos::exactly_once, excess, held);
  CHECK(bench.core.counters().beyond_unreleased == excess);
  CHECK((held() == 16 * mib) == (excess == 0));
}

TEST_CASE("64 connections can wait for one client id", "[session][limits]") {
  constexpr ConnectionId first = ConnectionId{1} << 48 | 1;  // Of the other shard.
  test::HalfShard shard;
  shard.core.start();
  shard.core.end_turn();
  // Returns the connections that are rejected to make way for this one.
  const auto connect = [&](ConnectionId connection) {
    hop::Attach attach;
    attach.connection = connection;
    attach.client_id = test::client_of_shard(0, "car");
    attach.expiry_s = 1'000;
    attach.receive_maximum = 10;
    shard.take(attach);
    std::vector<ConnectionId> rejected;
    for (const hop::Attached& answer : shard.told<hop::Attached>()) {
      if (answer.result == hop::AttachResult::overtaken) rejected.push_back(answer.connection);
    }
    return rejected;
  };
  REQUIRE(connect(first).empty());  // The others wait for the commit of its session.
  for (ConnectionId n = 1; n <= 64; ++n) REQUIRE(connect(first + n).empty());
  CHECK(connect(first + 65) == std::vector<ConnectionId>{first + 1});
}

}  // namespace naru::broker::limit_edges_test
