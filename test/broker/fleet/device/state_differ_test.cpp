// test/broker/fleet/device/state_differ_test.cpp
//
// Goal: a logged change gives the same row as a merge, and a replay gives the same states.
// Method: seeded reports go both ways. A table replays logs with deletions and compactions.

#include "broker/fleet/device/state_differ.hpp"

#include <catch2/catch.hpp>

#include "broker/session/state/device_table.hpp"
#include "storage/base/rng.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker::state_differ_test {

using storage::StateChange;

Bytes random_report(Rng& rng) {
  static constexpr std::array members{R"("speed":#)",
                                      R"("speed_limit_a":#)",
                                      R"("speed_limit_b":"#")",
                                      R"("gps":{"lon":#, "lat":1})",
                                      R"("tyres":[#,[2]])",
                                      R"("é":#.50)",
                                      R"("":#)"};
  static constexpr std::array odd{R"("gps":#)",           R"("speed":null,"n":#)",
                                  R"("gps":{},"n":#)",    R"("\u0073peed":#)",
                                  R"("speed":{"kmh":#})", R"("tyres":[[[[[[[[#]]]]]]]])"};
  Bytes report;
  for (std::uint64_t left = 1 + rng.below(3); left != 0; --left) {
    Bytes member = rng.below(20) == 0
                       ? odd.at(static_cast<std::size_t>(rng.below(odd.size())))
                       : members.at(static_cast<std::size_t>(rng.below(members.size())));
    member.replace(member.find('#'), 1, std::to_string(rng.below(3) * 70));
    report.append(report.empty() ? "{" : ",").append(member);
  }
  return report + '}';
}

// Returns false if the update is invalid.
bool merge(DeviceState& state, const Bytes& section, const Bytes& report, WallMillis at) {
  auto update = parse_state_update("{\"" + section + "\":" + report + '}');
  if (update) update->evidence = Evidence::of_arrival();
  if (update) state.merge(*update, at, StateSection::Order::wins_ties);
  ++state.version;
  state.updated_at = state.newest.at = at;
  return update.has_value();
}

TEST_CASE("a change gives the row of the merge, and never alters the delta", "[device]") {
  StateDiffer differ;
  Bytes row = storage::encode_row(DeviceState{});
  Rng rng{1};
  int changes = 0;
  for (WallMillis now = 10; now < 5'000; ++now) {
    DeviceState state = decode_state(&row).value();
    state.reported.set_unfit({});
    const Bytes report = random_report(rng), delta = state.delta_json();
    const WallMillis at = now - rng.below(4);
    CAPTURE(now, report);
    const bool is_valid = merge(state, "reported", report, at);
    if (const auto edits = differ.diff(row, state, report, at)) {
      Bytes changed;
      REQUIRE(is_valid);
      REQUIRE(StateChange{"car", state.version - 1, *edits}.apply(row, changed) ==
              StateChange::Outcome::applied);
      REQUIRE(changed == storage::encode_row(state));
      REQUIRE(state.delta_json() == delta);
      REQUIRE(state.reported.unfit().paths.empty());
      ++changes;
    }
    if (now % 100 == 0) merge(state, "desired", now % 200 == 0 ? "null" : random_report(rng), now);
    row = storage::encode_row(state);
  }
  CHECK(changes > 2'000);
}

TEST_CASE("a change cannot take a state beyond its limit", "[device]") {
  DeviceState state;
  merge(state, "reported", R"({"a":1,"b":")" + Bytes(30'000, 'x') + "\"}", 1);
  const Bytes row = storage::encode_row(state);
  StateDiffer differ;
  CHECK(differ.diff(row, state, R"({"a":2})", 2).value_or(row).size() < 20);
  CHECK_FALSE(differ.diff(row, state, R"({"a":")" + Bytes(3'000, 'x') + "\"}", 2));
}

TEST_CASE("a replay skips obsolete and void changes, and notices a missing one", "[device]") {
  DeviceState state;
  StateDiffer differ;
  std::vector<Bytes> rows;  // Versions 1 to 4.
  std::vector<storage::StatesChanged> log;
  for (std::uint64_t speed = 0; speed < 4; ++speed) {
    const Bytes report = R"({"speed":)" + std::to_string(speed) + '}';
    merge(state, "reported", report, 9);
    if (!rows.empty()) {
      log.push_back({speed, {}});
      StateChange{"car", speed, differ.diff(rows.back(), state, report, 9).value_or("")}.append_to(
          log.back().changes);
    }
    rows.push_back(storage::encode_row(state));
  }
  const DeviceRowName car{DeviceRowKind::state, "car"};
  DeviceTable table;
  table.put(car, rows[0]);
  SECTION("on a replica, around a compaction") {
    for (const storage::StatesChanged& each : log) table.defer(each);
    table.apply(storage::StatesCompacted{{{"car", rows[2]}}, 1});
    table.apply_deferred();
    CHECK(*table.find(car) == rows[3]);
    CHECK(table.change_log().state_bytes == rows[3].size());
  }
  SECTION("after the state was deleted and made again") {
    StateChange{"car"}.append_to(log.back().changes);
    CHECK(table.apply(log));
    CHECK(*table.find(car) == rows[0]);
  }
  SECTION("without the first change") { CHECK_FALSE(table.apply(std::span{log}.subspan(1))); }
}

}  // namespace naru::broker::state_differ_test
