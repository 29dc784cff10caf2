// test/broker/session/context/in_flight_test.cpp
#include "broker/session/context/in_flight.hpp"

#include <catch2/catch.hpp>

#include "broker/session/context/shard_settings.hpp"

namespace naru::broker::in_flight_test {
namespace {

constexpr std::uint16_t any_number = 32'767;
constexpr std::uint32_t kilobyte = 1'024;

InFlight mqtt3_window(const ShardSettings& settings = {}, std::uint16_t keep_alive_s = 60) {
  return InFlight{window_limits(settings, {any_number, keep_alive_s})};
}

// Returns how many messages are in flight then.
std::size_t fill(InFlight& window, unsigned qos, std::uint32_t bytes) {
  while (window.has_room()) window.add(qos, bytes);
  return window.messages();
}

void acknowledge(InFlight& window, StoreMillis now) {
  window.note_ack(now);
  window.remove(1, kilobyte);
}

}  // namespace

TEST_CASE("An MQTT 3 client gets nothing while it has 20 QoS 2 messages", "[window]") {
  InFlight window = mqtt3_window();
  window.add(1, 10);
  CHECK(fill(window, 2, 10) == 21);
  window.remove(1, 10);
  CHECK_FALSE(window.has_room());
  window.remove(2, 10);
  CHECK(window.has_room());
}

TEST_CASE("The first window of an MQTT 3 client follows its keep-alive", "[window]") {
  const auto [keep_alive_s, kilobytes] = GENERATE(
      table<std::uint16_t, std::size_t>({{1, 16}, {15, 60}, {60, 240}, {600, 256}, {0, 256}}));
  InFlight window = mqtt3_window({}, keep_alive_s);
  CHECK(fill(window, 1, kilobyte) == kilobytes);
}

TEST_CASE("The window doubles with each batch that is acknowledged", "[window]") {
  InFlight window = mqtt3_window();
  StoreMillis now = 5'000;
  for (const std::size_t expected : {240U, 480U, 960U, 1'920U}) {
    REQUIRE(fill(window, 1, kilobyte) == expected);
    now += 10'000;
    while (window.messages() != 0) acknowledge(window, now);
  }
}

TEST_CASE("The window shrinks again when the link becomes slow", "[window]") {
  InFlight window = mqtt3_window();
  StoreMillis now = 5'000;
  const auto run = [&](int messages, StoreMillis time_each) {
    for (int i = 0; i < messages; ++i) {
      fill(window, 1, kilobyte);
      acknowledge(window, now += time_each);
    }
    return fill(window, 1, kilobyte);
  };
  CHECK(run(3'000, 1) == 2'000);
  CHECK(run(3'000, 100) == 240);
}

TEST_CASE("MQTT 5 and a configured limit replace the defaults", "[window]") {
  ShardSettings settings;
  InFlight of_v5{window_limits(settings, {any_number, 60, true})};
  CHECK(fill(of_v5, 2, kilobyte) == any_number);
  std::size_t expected = any_number;
  SECTION("max_inflight_messages") { settings.is_window_configured = true; }
  SECTION("max_inflight_bytes") {
    settings.max_inflight_bytes = 500 * kilobyte;
    expected = 500;
  }
  InFlight window = mqtt3_window(settings);
  CHECK(fill(window, 1, kilobyte) == expected);
}

TEST_CASE("max_inflight_messages raises the window of a group's member", "[window]") {
  ShardSettings settings;
  settings.max_inflight = 1'000;
  CHECK(member_window(settings, 1'000) == 64);
  settings.is_window_configured = true;
  CHECK(member_window(settings, any_number) == 1'000);
  CHECK(member_window(settings, 1) == 1);
}

}  // namespace naru::broker::in_flight_test
