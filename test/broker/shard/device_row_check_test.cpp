// test/broker/shard/device_row_check_test.cpp
//
// Goal: a device's row that cannot be decoded is an error, and is not overwritten.
// Method: such a row is loaded into a lane, as recovery would load it.

#include "broker/shard/device_row_check.hpp"

#include "broker/fleet/aws_iot/lane_shadows.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/leader/lane_guards.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::device_row_check_test {

using command_dialogue::device;

void load_damaged(LaneState& lane, char kind) {
  lane.load_consumer(storage::device_rows_stream, Bytes{'\0', kind}.append(device), "\x01\xff");
}

TEST_CASE("each kind of damaged device row is found", "[session]") {
  LaneState lane;
  for (const char kind : BytesView{"psgnil"}) load_damaged(lane, kind);
  for (const char kind : BytesView{"uw?"})
    lane.load_device_row({static_cast<std::uint8_t>(kind), Bytes{device}, "\x01\xff"});
  CHECK(devices_with_unreadable_rows(lane) == std::vector<Bytes>(9, Bytes{device}));
}

TEST_CASE("a damaged state is an error until it is deleted", "[session]") {
  command_dialogue::Bench bench;
  ShardSettings changed = bench.core.settings();
  changed.fleet.devices_per_lane = 10;
  bench.core.reload(changed);
  load_damaged(bench.lane(), 's');
  LaneShard& lanes = bench.core.lanes();
  const StateUpdate update = parse_state_update(R"({"desired":{"a":1}})").value();
  CHECK(bench.core.fleet().states().update(device, update, 1).status == 500);
  CHECK(LaneShadows::get(bench.lane(), {device, {}}, 0).status == 500);
  CHECK(lanes.guards().check(bench.lane(), device, {"true", 0}) == unreadable_state);

  CHECK(bench.core.fleet().states().erase(device, 2).status == 200);
  bench.commit();
  CHECK(devices_with_unreadable_rows(bench.lane()).empty());
  CHECK(bench.core.fleet().states().update(device, update, 3).status == 200);
}

TEST_CASE("a damaged index hides no named shadow", "[session]") {
  LaneState lane;
  load_damaged(lane, 'i');
  lane.load_consumer(storage::device_rows_stream, Bytes{'\0', 'n'} + name_in(device, "doors"),
                     "row");
  CHECK(LaneShadows::names(lane, device) == std::vector<Bytes>{"doors"});
}

TEST_CASE("a command fails if the downlinks of its device are damaged", "[session]") {
  command_dialogue::Bench bench;
  ShardSettings changed = bench.core.settings();
  changed.fleet.chirpstack = true;
  bench.core.reload(changed);
  load_damaged(bench.lane(), 'l');
  bench.submit("open");
  bench.commit();
  CHECK(bench.state("open") == CommandState::failed);
}

}  // namespace naru::broker::device_row_check_test
