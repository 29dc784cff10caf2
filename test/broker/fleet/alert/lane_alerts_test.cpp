// test/broker/fleet/alert/lane_alerts_test.cpp
//
// Goal: events commit with their cause, and timers count only uptime. Method: appends go straight
// to the fleet, and the test decides commits and time.

#include "broker/fleet/alert/alert_set.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/session/hop/state_request.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::lane_alerts_test {
namespace {

using command_dialogue::device;

constexpr BytesView low = R"({"battery":10})", high = R"({"battery":90})";

struct AlertBench : command_dialogue::Bench {
  explicit AlertBench(const std::vector<AlertDefinition>& alerts) {
    core.lanes().on_applied = [this](const storage::Record& record) {
      ++records;
      if (const auto* const appended = std::get_if<storage::StreamAppended>(&record.body))
        events += appended->row.message->find("raised") != Bytes::npos ? '+' : '-';
    };
    turn(time);
    define(alerts);
    report(high);
    pass(1);
  }
  void define(const std::vector<AlertDefinition>& alerts, bool is_confirmed = true) {
    ShardSettings changed = core.settings();
    changed.fleet.devices_per_lane = 10;
    changed.fleet.alerts = alerts.empty() ? nullptr : AlertSet::compile(alerts, {}).value();
    changed.fleet.streams.alerts = "alerts";
    changed.fleet.are_definitions_confirmed = is_confirmed;
    core.reload(changed);
  }
  void report(BytesView payload, std::uint64_t publish = 1, Repeat repeat = Repeat::none) {
    storage::MessageView view;
    view.sender = sender;
    view.topic = "telemetry";
    view.payload = payload;
    view.stamp = {is_duplicate ? 2U : 1U, publish, time};
    hop::StreamAppend append = append_to_state(device, storage::Message::make(view), repeat);
    append.note_text = "last-state: " + std::to_string(time);
    if (is_duplicate) append.note = resent_report_note;
    core.fleet().on(append);
    core.end_turn();
  }
  // Returns the events since the last call.
  Bytes pass(int seconds) {
    for (int i = 0; i < 2 * seconds; ++i) {
      turn(time += 500);
      commit();
    }
    return std::exchange(events, {});
  }

  BytesView sender = device;
  bool is_duplicate = false;  // Set for reports that the client resends on a new connection.
  StoreMillis time = 1'800'000'000'000;
  Bytes events;
  int records = 0;
};

}  // namespace

TEST_CASE("a report that changes no alert is one record", "[alert]") {
  AlertBench bench{{{"low", "battery < 20"}, {.name = "quiet", .silent_ms = 60'000}}};
  bench.report(low);
  CHECK(bench.pass(1) == "+");
  bench.records = 0;
  bench.report(R"({"battery":9})");
  bench.commit();
  CHECK(bench.records == 1);
}

TEST_CASE("an alert that an outdated definition has raised is not raised again", "[alert]") {
  const AlertDefinition outdated{"low", "battery < 20"};
  const AlertDefinition edited{.name = "low", .when = "battery < 20", .for_ms = 10'000};
  AlertBench bench{{edited}};
  bench.report(low);
  CHECK(bench.pass(1).empty());
  bench.define({outdated}, false);  // As on a new leader that has not learned of the edit.
  bench.report(R"({"battery":9})");
  CHECK(bench.pass(1) == "+");
  bench.define({edited});
  CHECK(bench.pass(30).empty());
  bench.report(high);
  CHECK(bench.pass(1) == "-");
}

TEST_CASE("the events of a report fail and commit with it", "[alert]") {
  AlertBench bench{{{"a", "battery < 20"}, {"b", "battery < 30"}}};
  ClusterView view;
  view.knows_all = false;  // Any event may have a subscriber.
  bench.core.set_cluster(view);
  bench.report(low);
  const std::vector<storage::CommitUnit>& units = bench.core.output().units;
  REQUIRE(units.size() == 2);
  CHECK((units[0].joins_next && !units[1].joins_next && units[0].message != units[1].message));
  bench.commit_once(Errc::no_space);
  CHECK(bench.pass(2).empty());
  bench.report(low);
  CHECK(bench.pass(1) == "++");
  CHECK(bench.lane().outboxes().size() == 2);
}

TEST_CASE("a failover repeats no event of reports with one time", "[alert]") {
  AlertBench bench{{{"low", "battery < 20"}}};
  bench.sender = GENERATE(as<BytesView>{}, "car1", "gateway");
  for (const Repeat repeat : {Repeat::none, Repeat::in_doubt}) {
    bench.report(low, 1, repeat);
    bench.report(high, 2, repeat);
  }
  bench.report(low, 3, Repeat::in_doubt);
  CHECK(bench.pass(1) == "+-+");
}

TEST_CASE("a resent report is a repeat only for the alerts that it has changed", "[alert]") {
  AlertBench bench{{{"low", "battery < 20"}, {"crash", "crash"}, {"fast", "speed > 9"}}};
  bench.report(low, 1);
  bench.report(high, 2);
  if (GENERATE(false, true)) {
    ++bench.time;
    bench.report(R"({"speed":30})", 3);
    --bench.time;
  }
  bench.commit();
  bench.events.clear();
  bench.is_duplicate = true;
  bench.report(low, 1);
  bench.report(high, 2);
  bench.report(R"({"crash":true})", 3);
  CHECK(bench.pass(1) == "+");
}

TEST_CASE("an alert that exists only between two ticks is cleared", "[alert]") {
  AlertBench bench{std::vector<AlertDefinition>{}};
  bench.define({{"low", "battery < 20"}});
  bench.report(low, 2);
  bench.define({});
  CHECK(bench.pass(1) == "+-");
}

TEST_CASE("a stall and a full disk are no silence", "[alert]") {
  AlertBench bench{{{.name = "quiet", .silent_ms = 10'000}}};
  bench.time += 3'600'000;
  DiskRoom full;
  full.streams = false;
  CHECK(bench.pass(1).empty());
  bench.core.set_room(full);
  CHECK(bench.pass(20).empty());
  bench.core.set_room({});
  CHECK(bench.pass(7).empty());
  bench.report(high, 0);  // A will.
  bench.turn(bench.time += 500);
  bench.turn(bench.time += 500);
  bench.turn(bench.time += 500);
  bench.report(high);  // The timer has fired, and its unit is not committed.
  CHECK(bench.pass(1) == "+-");
}

TEST_CASE("a long silence is not restarted by a new leader or another definition", "[alert]") {
  const AlertDefinition quiet{.name = "quiet", .silent_ms = 1'300'000};
  AlertBench bench{{quiet}};
  CHECK(bench.pass(610).empty());
  bench.core.fleet().alerts().begin(bench.lane());
  CHECK(bench.pass(100).empty());
  bench.define({quiet, {"low", "battery < 20"}});
  CHECK(bench.pass(595).empty());
  CHECK(bench.pass(10) == "+");
}

TEST_CASE("an open alert follows its definition", "[alert]") {
  AlertBench bench{{{"a", "battery > 20"}, {"b", "battery > 20"}}};
  bench.define({}, false);
  CHECK(bench.pass(1).empty());
  bench.define({{"a", "battery > 30"}, {"b", "battery > 95"}});
  CHECK(bench.pass(1) == "-");
  Bytes names;
  each_open_alerts(bench.lane().devices(), {}, [&](const Bytes&, std::vector<OpenAlert>& open) {
    for (const OpenAlert& each : open) names += each.name;
    return true;
  });
  CHECK(names == "a");
  bench.define({});
  CHECK(bench.pass(1) == "-");
  CHECK(bench.lane().devices().count(DeviceRowKind::alert_state) == 0);
}

}  // namespace naru::broker::lane_alerts_test
