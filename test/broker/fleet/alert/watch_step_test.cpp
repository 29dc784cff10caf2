// test/broker/fleet/alert/watch_step_test.cpp
//
// Goal: each change gives one event, at its time of measurement. Method: reports go through a
// trial, with times in seconds.
#include "storage/tables/schema.hpp"
#include "test/broker/fleet/alert/trial_drive.hpp"

namespace naru::broker::watch_step_test {
namespace {

using trial_drive::Drive;

constexpr BytesView low = R"({"battery":10})", high = R"({"battery":90})";

}  // namespace

TEST_CASE("an alert ignores values between its conditions, and unknown ones", "[alert]") {
  Drive drive{{{"low", "battery < 20", "battery > 25"}, {"ajar", "door != 'shut'"}}};
  drive.batch({{1, low},
               {2, low},
               {3, R"({"battery":22})"},
               {4, R"({"battery":null})"},
               {5, R"({"battery":"n/a"})"},
               {6, low},
               {7, high}});
  REQUIRE(drive.events() == "+low@1 -low@7");
  CHECK(drive.trial.events()[0].json ==
        R"({"alert":"low","device":"car","event":"raised","at":1000,"values":{"battery":10}})");
}

TEST_CASE("late and repeated samples leave the present state alone", "[alert]") {
  Drive drive{{{"low", "battery < 20"}}};
  for (int i = 0; i < 2; ++i) drive.batch({{2, low}, {3, high}, {4, low}, {4, high}});
  drive.report(1, low);
  drive.report(9, R"({"speed":1})");
  drive.report(8, low);  // The newest of its own signal.
  CHECK(drive.events() == "+low@2 -low@3 +low@4 -low@4 +low@8");
}

TEST_CASE("clears come first, and overlapping conditions do not flap", "[alert]") {
  Drive drive{{{"a", "battery > 50"}, {"b", "battery < 50", "battery > 5"}}};
  drive.batch({{1, low}, {2, low}, {3, high}});
  CHECK(drive.events() == "+b@1 -b@3 +a@3");
}

TEST_CASE("a condition can read the time of measurement", "[alert]") {
  Drive drive{{{"curfew", "hour(received_at()) = 1"}}};
  drive.batch({{1, low}, {3600, low}, {7200, low}});
  CHECK(drive.events() == "+curfew@3600 -curfew@7200");
}

TEST_CASE("for gives the same events live and in a backlog", "[alert]") {
  Drive drive{{{.name = "low", .when = "battery < 20", .for_ms = 10'000}}};
  if (GENERATE(false, true)) drive.now = 500'000;
  for (const auto& [second, json] :
       std::vector<std::pair<WallMillis, BytesView>>{{1, low},
                                                     {11, high},
                                                     {20, low},
                                                     {25, low},
                                                     {40, high},
                                                     {50, low},
                                                     {51, R"({"battery":null})"},
                                                     {70, high},
                                                     {80, low}})
    drive.report(second, json);
  CHECK(drive.events() == "+low@30 -low@40 +low@90");
}

TEST_CASE("silence of a device, of one signal, and in one state", "[alert]") {
  Drive drive{{{.name = "any", .silent_ms = 10'000},
               {.name = "gps", .silent_ms = 10'000, .signal = "gps.lat"},
               {.name = "on", .when = "battery > 50", .silent_ms = 11'000},
               {.name = "van", .silent_ms = 1'000, .match = "van-*"}}};
  drive.report(1, R"({"gps":{"lat":1}})");
  drive.report(8, low);
  drive.report(30, high);
  CHECK(drive.events() == "+gps@11 +any@18 -any@30 +any@40 +on@41");
}

TEST_CASE("an alternative whose field was never reported keeps no alert open", "[alert]") {
  const Bytes when =
      GENERATE("alarm = 'sos' or panic = 'sos'", "not (panic != 'sos' and alarm != 'sos')",
               "panic > 1 and fuel < 5 or alarm = 'sos'");
  Drive drive{{{"sos", when}, {"guess", "not (alarm = 'sos' or panic = 'sos')"}},
              {},
              trial_drive::transient_alarm()};
  constexpr BytesView pressed = R"({"alarm":"sos","fuel":1})";
  drive.batch({{1, pressed}, {2, R"({"alarm":null})"}, {3, pressed}, {4, R"({"alarm":"no"})"}});
  CHECK(drive.events() == "+sos@1 -sos@2 +sos@3 -sos@4");
}

TEST_CASE("an alternative that is unknown for another reason keeps an alert open", "[alert]") {
  Drive drive{{{"fast", "speed > 100 or rpm > 5000 or boost > 2"}}};
  drive.batch({{1, R"({"speed":10,"rpm":6000})"}, {2, R"({"rpm":null})"}, {3, R"({"rpm":900})"}});
  CHECK(drive.events() == "+fast@1 -fast@3");
}

TEST_CASE("an alternative whose field was never reported keeps no timer", "[alert]") {
  Drive drive{{{.name = "low", .when = "battery < 20 or volts < 11", .for_ms = 10'000}}};
  drive.batch({{1, low}, {2, high}, {60, low}, {61, high}});
  CHECK(drive.events().empty());
}

TEST_CASE("a heartbeat is dated at its arrival, and restarts no timer", "[alert]") {
  Drive drive{{{"low", "battery < 20"}, {.name = "long", .when = "battery < 20", .for_ms = 9'000}}};
  drive.report(1, high);
  for (drive.now = 100'000; drive.now < 120'000; drive.now += 2'000) drive.report(1, low);
  CHECK(drive.trial.events().size() == 2);
  CHECK(drive.events() == "+low@100 +long@109");
}

TEST_CASE("a timer waits for the batch that is due", "[alert]") {
  Drive drive{{{.name = "low", .when = "battery < 20", .for_ms = 10'000}}};
  drive.batch({{1, high}, {60, low}});
  drive.batch({{61, high}, {120, high}});
  CHECK(drive.events().empty());
}

TEST_CASE("a batch's events are bounded, and its last sample counts", "[alert]") {
  Drive drive{{{Bytes(1'000, 'a'), "battery < 20"}}};
  std::vector<std::pair<WallMillis, BytesView>> samples;
  const WallMillis count = GENERATE(2'000U, 2'001U);
  for (WallMillis i = 1; i <= count; ++i) samples.emplace_back(i, i % 2 == 1 ? low : high);
  drive.batch(samples);
  CHECK(drive.trial.events().size() < 1'100);
  CHECK(drive.trial.events().size() % 2 == count % 2);
}

TEST_CASE("values are read from an encoded row", "[alert]") {
  const std::vector<AlertDefinition> alerts{
      {"a", "concat(tyres[1].bar, door, door.open, door.open.x) = '' or in_zone('z')"}};
  const auto set = AlertSet::compile(alerts, {}).value();
  DeviceState state;
  StateReading reading;
  FixHint hint;
  for (const int lat : {50, 51}) {  // The second has a hint.
    const Bytes json = R"({"reported":{"tyres":[1,{"bar":2}],"door":{"open":true},"lon":8,"lat":)" +
                       std::to_string(lat) + "}}";
    state.merge(parse_state_update(json).value(), ++state.version, StateSection::Order::wins_ties);
    const Bytes row = storage::encode_row(state);
    reading.read(*set, row, {}, state.version, hint);
    CHECK(reading.field(0).value.raw == "2");
    CHECK(reading.field(1).value.raw == R"({"open":true})");
    CHECK(reading.field(2).value.raw == "true");
    CHECK(reading.field(3).at == 0);
    CHECK(reading.position() == GeoPoint{static_cast<double>(lat), 8});
  }
}

TEST_CASE("an invalid alert is refused with its cause", "[alert]") {
  const auto [alert, cause] = GENERATE(
      table<AlertDefinition, const char*>({{{"a"}, "alert a: it needs when or silent"},
                                           {{"a", "x <"}, "alert a: when: "},
                                           {{"a", "x", "x + 1"}, "clear must be a condition"},
                                           {{"a", "x", "y", 0, 1}, "cannot be combined"},
                                           {{"a", "x", "", ~0ULL}, "366 days"},
                                           {{"a", "x", "", 0, 0, "a/#"}, "device pattern"},
                                           {{"a", "", "", 0, 1, "", "x > 1"}, "one field"}}));
  const auto set = AlertSet::compile({&alert, 1}, {});
  REQUIRE(!set);
  CHECK_THAT(set.error().text, Catch::Contains(cause));
}

}  // namespace naru::broker::watch_step_test
