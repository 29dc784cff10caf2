// test/fuzz/chirpstack_fuzz.cpp
//
// Goal: every event of ChirpStack leaves a state that is valid JSON, and every downlink is valid
// JSON. Method: the first line is a topic, and the rest is an event and a command's payload.

#include <cstddef>
#include <cstdint>

#include "broker/fleet/lorawan/chirpstack_event.hpp"
#include "broker/fleet/lorawan/downlink.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  using namespace naru::broker;
  constexpr WallMillis now = 1'800'000'000'000;
  BytesView body{reinterpret_cast<const char*>(data), size};
  const BytesView line = take_until(body, '\n');
  const auto topic = mqtt::valid_utf8(line) ? parse_chirpstack_topic(line) : std::nullopt;
  if (topic) {
    const ChirpstackEvent event = parse_chirpstack_event(*topic, body, now);
    NARU_CHECK(event.at != 0 && event.at <= now);
    DeviceState state;
    state.merge(event.decoded, event.at, StateSection::Order::wins_ties);
    state.merge(event.link, event.at, StateSection::Order::wins_ties);
    NARU_CHECK(is_json(state.json(topic->device)));
  }
  storage::CommandRow command;
  command.payload = body;
  command.expires_wall = now;
  command.expires_at = 1;
  command.steps.emplace_back();
  const auto send = send_of(decide(command, {}, CommandPurpose::delivery));
  NARU_CHECK(!check_downlink(command) || (send && is_json(downlink_json(*send))));
  return 0;
}
