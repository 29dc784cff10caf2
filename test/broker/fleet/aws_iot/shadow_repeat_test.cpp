// test/broker/fleet/aws_iot/shadow_repeat_test.cpp
//
// Goal: a device's shadow request that a failover repeats does not undo what a backend has written
// since. Method: the lane gets the same append twice, the second time as one that is in doubt.

#include "broker/fleet/aws_iot/lane_shadows.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/hop/state_request.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::shadow_repeat_test {
namespace {

using command_dialogue::device;

constexpr WallMillis asked_at = 2'000;

struct ShadowBench : command_dialogue::Bench {
  ShadowBench() {
    ShardSettings changed = core.settings();
    changed.fleet.aws_iot = true;
    changed.fleet.devices_per_lane = 10;
    core.reload(changed);
  }
  void ask(BytesView operation, BytesView body, Repeat repeat) {
    const Bytes topic = shadow_topic(device, {}).append("/").append(operation);
    storage::MessageView view;
    view.stamp = {1, 1, asked_at};
    view.sender = device;
    view.topic = topic;
    view.payload = body;
    hop::StreamAppend append = append_to_state(device, storage::Message::make(view), repeat);
    core.fleet().on(append);
    commit();
  }
  void write(BytesView body, WallMillis at) {
    turn(at);
    core.shadows().change({AwsRequest::Kind::shadow_update, device}, body, 1);
    commit();
  }
  DeviceState shadow() {
    return decode_state(lane().devices().find({DeviceRowKind::state, device})).value();
  }
};

}  // namespace

TEST_CASE("a repeated shadow update is applied once", "[session][aws_iot]") {
  constexpr BytesView update = R"({"state":{"desired":{"a":1}}})";
  ShadowBench bench;
  bench.turn(asked_at);
  bench.ask("update", update, Repeat::none);
  bench.write(R"({"state":{"desired":{"a":2}}})", asked_at + 1);
  bench.ask("update", update, Repeat::in_doubt);
  CHECK(bench.shadow().version == 2);
  CHECK(bench.shadow().delta_json() == R"({"a":2})");
}

TEST_CASE("a repeated shadow delete removes only what was older", "[session][aws_iot]") {
  const bool was_applied = GENERATE(false, true);
  ShadowBench bench;
  bench.write(R"({"state":{"desired":{"old":1}}})", asked_at - 1);
  bench.turn(asked_at);
  if (was_applied) bench.ask("delete", {}, Repeat::none);
  bench.write(R"({"state":{"desired":{"new":1}}})", asked_at + 1);
  bench.ask("delete", {}, Repeat::in_doubt);
  CHECK(bench.shadow().delta_json() == R"({"new":1})");
  CHECK(bench.shadow().version == (was_applied ? 2 : 3));
}

}  // namespace naru::broker::shadow_repeat_test
