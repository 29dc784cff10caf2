// test/broker/fleet/device/device_state_test.cpp
//
// Goal: a state merges as an AWS IoT shadow does, and late data never overwrites newer data.
// Method: examples; seeded patches against JSON Merge Patch; the same patches in any order.

#include "broker/fleet/device/device_state.hpp"

#include <algorithm>

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "broker/fleet/device/state_condition.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker::device_state_test {

using Order = StateSection::Order;
using nlohmann::json;

bool report(DeviceState& state, const Bytes& patch, WallMillis at) {
  StateUpdate update = parse_state_update(R"({"reported":)" + patch + "}").value();
  update.evidence = Evidence::of_arrival();
  return state.merge(update, at, Order::wins_ties);
}
Bytes reported(const DeviceState& state) { return values_json(state.reported.leaves()); }

// `is_typed`: a name is either always an object or never.
// NOLINTNEXTLINE(misc-no-recursion)
json random_patch(Rng& rng, int depth, bool is_typed) {
  json patch = json::object();
  for (std::uint64_t members = 1 + rng.below(3); members > 0; --members) {
    const std::uint64_t name = rng.below(4);
    json& value = patch[Bytes(1 + name % 2, static_cast<char>('a' + name / 2))];
    if (rng.chance(0.2)) {
      value = nullptr;
    } else if (depth < 3 && (is_typed ? name < 2 : rng.chance(0.4))) {
      value = random_patch(rng, depth + 1, is_typed);
    } else {
      value = rng.chance(0.2) ? json::array({rng.below(9)}) : json(rng.below(9));
    }
  }
  return patch;
}

// NOLINTNEXTLINE(misc-no-recursion)
void drop_empty_objects(json& object) {
  for (auto at = object.begin(); at != object.end();) {
    if (at->is_object()) drop_empty_objects(*at);
    at = at->is_object() && at->empty() ? object.erase(at) : std::next(at);
  }
}

TEST_CASE("Patches in order give what JSON Merge Patch gives", "[device]") {
  Rng rng{GENERATE(range<std::uint64_t>(1, 200))};
  DeviceState state;
  json model = json::object();
  for (WallMillis at = 1; at <= 20; ++at) {
    const json patch = random_patch(rng, 0, false);
    report(state, patch.dump(), at);
    model.merge_patch(patch);
    drop_empty_objects(model);
    REQUIRE(json::parse(reported(state)) == model);
  }
}

TEST_CASE("The order in which timed patches arrive does not matter", "[device]") {
  Rng rng{GENERATE(range<std::uint64_t>(1, 300))};
  std::vector<std::pair<Bytes, WallMillis>> patches;
  DeviceState in_order, shuffled;
  for (WallMillis at = 1; at <= 6; ++at) {
    patches.emplace_back(random_patch(rng, 0, true).dump(), at);
    report(in_order, patches.back().first, at);
  }
  for (std::size_t i = patches.size(); i > 1; --i) std::swap(patches[i - 1], patches[rng.below(i)]);
  for (const auto& [patch, at] : patches) report(shuffled, patch, at);
  CHECK(reported(shuffled) == reported(in_order));
}

TEST_CASE("A removal that is no longer listed still keeps older values out", "[device]") {
  DeviceState state;
  report(state, R"({"fault":null})", 10);
  for (int i = 0; i < 40; ++i) report(state, R"({"n)" + std::to_string(i) + R"(":null})", 20);
  CHECK(!report(state, R"({"fault":"P1"})", 5));
  CHECK(report(state, R"({"fault":"P2"})", 21));
}

TEST_CASE("A device's own order overrules the clocks of the nodes", "[device]") {
  const auto speed = [](int value) {
    return parse_state_update(R"({"reported":{"speed":)" + std::to_string(value) + "}}").value();
  };
  DeviceState state;
  const auto merge_own = [&](const StateUpdate& update, DeviceState::Position message,
                             bool has_own_time) {
    const StateSection::Order order = state.place_own(message, has_own_time);
    return state.merge(update, message.at, order);
  };
  merge_own(speed(1), {7, 1, 1'000}, false);
  merge_own(speed(2), {7, 2, 1'000}, false);
  CHECK(!merge_own(speed(1), {7, 1, 1'000}, false));  // Resent.
  CHECK(reported(state) == R"({"speed":2})");
  merge_own(speed(3), {8, 1, 900}, false);  // Through a node whose clock is behind.
  CHECK(reported(state) == R"({"speed":3})");
  CHECK(!merge_own(speed(4), {8, 2, 500}, true));  // Measured earlier.
}

TEST_CASE("The delta has the desired values that are not reported", "[device]") {
  DeviceState state;
  state.merge(parse_state_update(R"({"reported":{"a":1.50,"b":{"c":[1, 2],"d":1},"e":1},)"
                                 R"("desired":{"a":1.5,"b":{"c":[1,2],"d":2},"e":{"f":1}}})")
                  .value(),
              1, Order::always_wins);
  CHECK(state.delta_json() == R"({"b":{"d":2},"e":{"f":1}})");
}

TEST_CASE("The work for a patch is bounded by its paths, also without values", "[device]") {
  Bytes patch = R"({"reported":{")" + Bytes(20'000, 'n') + R"(":{"a":{},"b":{}}}})";
  CHECK(parse_state_update(patch).error().code == Errc::no_space);
}

TEST_CASE("A guard names the value that fails it", "[device]") {
  DeviceState state;
  report(state, R"({"speed":0,"doors":{"open":[1]}})", 1'000);
  report(state, R"({"gear":"P"})", 9'000);
  const auto check = [&](const char* condition, std::uint64_t max_age_s) {
    return check_guard({condition, max_age_s}, "car", state.reported, 10'000).failure;
  };
  CHECK(check("speed = 0 and gear = 'P' and doors.open[0] = 1", 9).empty());
  CHECK(check("gear = 'P'", 1).empty());
  CHECK(check("speed = 0 and gear = 'P'", 8) == "speed was reported 9 s ago, and max_age_s is 8");
  CHECK(check("speed > 0", 0) == "speed > 0 does not hold: speed is 0");
  CHECK(check("fuel != 0", 0) == "fuel is not reported");
  CHECK(check("doors.open[7] != 1", 0) == "doors.open[7] is not reported");
  CHECK(check("fuel is null", 60) == "fuel is not reported");
  CHECK(!check("", 0).empty());
}

TEST_CASE("A value of an unexpected type makes no guard hold", "[device]") {
  const auto holds = [](const Bytes& condition, const Bytes& value) {
    DeviceState state;
    report(state, R"({"one":1,"v":[)" + value + "]}", 1);
    return check_guard({condition, 0}, "car", state.reported, 1).failure.empty();
  };
  for (const char* condition :
       {"v[0] = 0", "v[0] != 90", "90 != v[0]", "not (v[0] = 90)", "v[0] not in (80, 90)",
        "v[0] not in (null, 90)", "one not in (2, v[0])", "not (v[0] > 5)", "v[0] != one",
        "v[0] + 1 != 91", "if(v[0] = 90, false, true)", "coalesce(number(v[0]), 0) = 0",
        "number(v[0]) != 90", "(v[0] = 90) != true"}) {
    INFO(condition);
    CHECK(holds(condition, "0"));
    for (const char* odd : {R"("fast")", "true", "null", "[90]", R"({"kmh":90})"}) {
      INFO(odd);
      CHECK(!holds(condition, odd));
    }
  }
  CHECK(holds("v[0] = 0 or v[0] = '0'", R"("0")"));
  CHECK(holds("v[0] in (0, 'P')", R"("P")"));
  CHECK(holds("v[0] is null", "null"));
  CHECK(holds("v[0] is not null", "3"));
  CHECK(holds("coalesce(v[0], 0) = 0", "null"));
}

TEST_CASE("A patch that loses ties does not lose to its own removal", "[device]") {
  const StateUpdate update = parse_state_update(R"({"reported":{"f":null,"f":{"b":1}}})").value();
  DeviceState state;
  report(state, R"({"f":null,"f":{"a":1}})", 10);
  state.merge(update, 10, Order::loses_ties);
  CHECK(reported(state) == R"({"f":{"a":1}})");
  state.merge(update, 11, Order::loses_ties);
  CHECK(reported(state) == R"({"f":{"b":1}})");
}

}  // namespace naru::broker::device_state_test
