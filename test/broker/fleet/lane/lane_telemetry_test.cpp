// test/broker/fleet/lane/lane_telemetry_test.cpp
//
// Goal: a device's reports of one turn cost one write, and nothing else can tell. Method: appends
// go straight to the fleet, and the test counts the records that are applied.

#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/hop/joined_report.hpp"
#include "broker/session/hop/state_request.hpp"
#include "broker/session/leader/lane_guards.hpp"
#include "broker/session/leader/lane_parts.hpp"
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
  static hop::StreamAppend report_of(BytesView payload, BytesView key = device) {
    storage::MessageView view;
    view.sender = key;
    view.topic = "telemetry";
    view.payload = payload;
    hop::StreamAppend append = append_to_state(key, storage::Message::make(view), Repeat::none);
    append.note_text = ReportHead{{}, Evidence::of_arrival()}.encode("last-state");
    return append;
  }
  void report(BytesView payload) {
    hop::StreamAppend append = report_of(payload);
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

TEST_CASE("an ordinary report and its record are one unit with one answer", "[session]") {
  TelemetryBench bench;
  const bool is_ordinary = GENERATE(false, true);
  hop::StreamAppend record =
      TelemetryBench::report_of(is_ordinary ? R"({"speed":1})" : R"({"a":1})");
  record.report_note = std::exchange(record.note_text, "telemetry");
  record.stream = "telemetry";
  const Place sender = place_of(2, 0);
  record.reply = {sender, 7, {}, 0};
  Hop joined{record};
  bench.core.on_hop(joined);
  bench.core.end_turn();
  CHECK(bench.core.output().units.size() == (is_ordinary ? 1 : 2));
  CHECK(bench.core.output().hops[sender].empty());
  CHECK(bench.state().version == 2);
  CHECK(bench.lane().stream("telemetry").records() == 1);
  std::vector<std::uint64_t> numbers;
  for (const Hop& each : bench.core.output().hops[sender])
    numbers.push_back(std::get<hop::Committed>(each).number);
  CHECK(numbers ==
        std::vector<std::uint64_t>(is_ordinary ? 1 : 2, is_ordinary ? 7 : 7 | half_answer));
}

TEST_CASE("a write holds only the replies of its own device", "[session]") {
  TelemetryBench bench;
  Bytes key;  // A rule's key in the same lane, which begins with the device's id and a zero byte.
  for (int n = 0; key.empty() || cluster::lane_of(key) != cluster::lane_of(device); ++n)
    key = Bytes{device} + '\0' + std::to_string(n);
  hop::StreamAppend other = TelemetryBench::report_of(R"({"speed":1})", key);
  bench.core.fleet().on(other);
  const DeviceRows& rows = bench.core.lanes().parts().rows;
  CHECK(rows.pending_documents(other.lane, key) == 1);
  CHECK(rows.pending_documents(other.lane, device) == 0);
}

TEST_CASE("pending rows count, and a failed one leaves no slot", "[session]") {
  TelemetryBench bench;
  LaneState& lane = bench.lane();
  DeviceRows& rows = bench.core.lanes().parts().rows;
  const auto put = [&](BytesView id, BytesView value) {
    UnitDraft unit{bench.core.lanes().context().units};
    rows.put(lane, {DeviceRowKind::lorawan, id}, Bytes{value}, unit);
    unit.submit(true);
    return rows.count(lane, DeviceRowKind::lorawan);
  };
  CHECK(put("van", "row") == 1);
  CHECK(put("van", "") == 0);
  CHECK(put("van", "again") == 1);
  CHECK(put("bus", "row") == 2);
  const bool fails = GENERATE(false, true);
  bench.commit_once(fails ? std::optional{Errc::no_space} : std::nullopt);
  CHECK(rows.count(lane, DeviceRowKind::lorawan) == (fails ? 0 : 2));
  CHECK((lane.devices().find_slot("van") == nullptr) == fails);
}

}  // namespace naru::broker::lane_telemetry_test
