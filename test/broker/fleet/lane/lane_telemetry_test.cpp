// test/broker/fleet/lane/lane_telemetry_test.cpp
//
// Goal: a device's reports of one turn cost one write, and nothing else can tell. Method: appends
// go straight to the fleet, and the test counts the records that are applied.

#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/hop/state_request.hpp"
#include "broker/session/leader/lane_guards.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::lane_telemetry_test {
namespace {

using command_dialogue::device;

struct TelemetryBench : command_dialogue::Bench {
  TelemetryBench() {
    ShardSettings changed = core.settings();
    changed.fleet.devices_per_lane = 10;
    core.reload(changed);
    report(R"({"speed":0})");
    state();
    core.lanes().on_applied = [this](const storage::Record& record) {
      const auto row = storage::device_row_name(record.body);
      const bool is_whole = std::holds_alternative<storage::ConsumerPut>(record.body);
      if (is_whole && row && row->kind == DeviceRowKind::state) ++writes;
    };
  }
  void report(BytesView payload) {
    storage::MessageView view;
    view.sender = device;
    view.topic = "telemetry";
    view.payload = payload;
    hop::StreamAppend append = append_to_state(device, storage::Message::make(view), Repeat::none);
    append.note_text = "last-state";
    core.fleet().on(append);
  }
  DeviceState state() {
    core.end_turn();
    commit();
    return decode_state(lane().devices().find({DeviceRowKind::state, device})).value();
  }

  int writes = 0;  // Of the whole document.
};

}  // namespace

TEST_CASE("a backlog of reports is at most one write, and many versions", "[session]") {
  TelemetryBench bench;
  const bool is_ordinary = GENERATE(false, true);
  for (int speed = 1; speed <= 100; ++speed)
    bench.report(R"({"speed":)" + std::to_string(speed) +
                 (is_ordinary ? "}" : R"(,"fault":null})"));
  CHECK(bench.core.lanes().guards().check(bench.lane(), device, {"speed = 100", 0}).empty());
  CHECK(bench.state().version == 101);
  CHECK(bench.writes == (is_ordinary ? 0 : 1));
}

TEST_CASE("other changes of a turn keep the reports before them", "[session]") {
  TelemetryBench bench;
  const Bytes half(state_bytes_max / 2, 'x');
  bench.report(R"({"first":")" + half + R"("})");
  bench.report(R"({"too_much":")" + half + R"("})");
  bench.report(R"({"first":1})");
  const StateUpdate update = parse_state_update(R"({"reported":{"api":2},"version":3})").value();
  CHECK(bench.core.fleet().states().update(device, update, 1).status == 200);
  bench.report(R"({"speed":3})");
  CHECK(values_json(bench.state().reported.leaves()) == R"({"api":2,"first":1,"speed":3})");
}

}  // namespace naru::broker::lane_telemetry_test
