// test/broker/fleet/alert/backlog_step_test.cpp
//
// Goal: samples that fill a gap yield their trips and events once. Method: reports go through a
// trial, and a seeded drive is compared with the same drive in order.
#include <random>

#include "test/broker/fleet/alert/trial_drive.hpp"

namespace naru::broker::backlog_step_test {
namespace {

using trial_drive::Drive;

constexpr BytesView low = R"({"battery":10})", high = R"({"battery":90})";

struct Step {
  WallMillis second = 0;
  int speed = 0, metres = 0;
};

// Three legs back and forth, with a sample every ten seconds.
std::vector<Step> make_steps(std::mt19937& random) {
  std::vector<Step> steps{{10, 0, 0}};
  for (int leg = 0; leg < 3; ++leg) {
    for (auto left = 3 + random() % 20; left != 0; --left) {
      const int way = random() % 3 == 0 ? -150 : 200;
      steps.push_back({steps.back().second + 10, 50, steps.back().metres + way});
    }
    for (auto left = 2 + random() % 20; left != 0; --left)
      steps.push_back({steps.back().second + 10, 0, steps.back().metres});
  }
  return steps;
}

// Returns the times and the distance of each trip, in the order of the times.
std::set<Bytes> trips_of(Drive& drive) {
  drive.events();
  std::set<Bytes> trips;
  for (const AlertEvent& each : drive.trial.events()) {
    const std::size_t distance = each.json.find("distance_m");
    trips.insert(std::to_string(each.started_at) + " " + std::to_string(each.at) + " " +
                 each.json.substr(distance, each.json.find(',', distance) - distance));
  }
  CHECK(trips.size() == drive.trial.events().size());
  return trips;
}

int metres_of(const std::set<Bytes>& trips) {
  int metres = 0;
  for (const Bytes& each : trips) metres += std::stoi(each.substr(each.find(':') + 1));
  return metres;
}

}  // namespace

TEST_CASE("an alert within a gap is reported late, once", "[alert]") {
  Drive drive{{{"low", "battery < 20"}}};
  drive.report(1, high);
  drive.report(900, high);
  for (int upload = 0; upload < 2; ++upload) {
    drive.report(500, high);
    drive.report(400, low);
    drive.now += 60'000;
  }
  CHECK(drive.events() == "+low@400! -low@500!");
}

TEST_CASE("late samples do not disturb the present state of an alert", "[alert]") {
  const auto [newest, expected] =
      GENERATE(table<BytesView, BytesView>({{low, "+low@900"}, {high, "+low@400! -low@900!"}}));
  Drive drive{{{"low", "battery < 20"}}};
  drive.report(1, high);
  drive.report(900, newest);
  drive.report(400, low);
  CHECK(drive.events() == expected);
}

TEST_CASE("an upload with a hole waits for the rest", "[alert]") {
  Drive drive{{{"low", "battery < 20"}}};
  drive.batch({{10, high}, {20, high}, {30, high}, {70, high}});
  drive.batch({{40, high}, {60, high}});
  drive.now += 20'000;
  drive.report(50, low);
  CHECK(drive.events() == "+low@50! -low@60!");
}

TEST_CASE("a late sample that no gap takes is counted", "[alert]") {
  Drive drive{{{"low", "battery < 20"}}};
  drive.batch({{1, high}, {3, high}, {5, high}});
  drive.report(2, low);
  CHECK(drive.events().empty());
  CHECK(drive.trial.timeline("car")->left_out.count == 1);
}

TEST_CASE("an alarm that newer reports have overtaken is reported once", "[alert]") {
  Drive drive{{{"sos", "alarm = 'sos'"}}, {}, trial_drive::transient_alarm()};
  drive.batch({{1, R"({"alarm":null})"}, {3, R"({"alarm":null})"}});
  for (int i = 0; i < 2; ++i) drive.report(2, R"({"alarm":"sos"})");
  CHECK(drive.events() == "+sos@2! -sos@3!");
}

TEST_CASE("a buffer that follows the newest report gives the trips of the drive", "[alert]") {
  const TripDefinition trip{.name = "drive", .begin = "speed > 5", .for_ms = 65'000};
  for (unsigned seed = 0; seed < 300; ++seed) {
    std::mt19937 random{seed};
    const std::vector<Step> steps = make_steps(random);
    const std::size_t from = 4 + random() % (steps.size() - 7);
    const std::size_t newest = from + 2 + random() % (steps.size() - from - 2);
    Drive in_order{{}, {trip}}, late{{}, {trip}};
    const auto send = [&](Drive& drive, std::size_t i) {
      drive.move(steps[i].second, steps[i].speed, steps[i].metres);
    };
    for (std::size_t i = 0; i < steps.size(); ++i) {
      send(in_order, i);
      if (i < from || i >= newest) send(late, i);
      for (std::size_t old = from; i == newest && old < newest; ++old) send(late, old);
    }
    // The timer of a stop that began before the gap cannot know what the buffer holds.
    if (steps[from - 1].speed == 0 && steps[from - std::min<std::size_t>(from, 8)].speed != 0)
      continue;
    CAPTURE(seed, from, newest);
    const std::set<Bytes> found = trips_of(late), expected = trips_of(in_order);
    CHECK(metres_of(found) == metres_of(expected));
    // A stop at the end of the gap ends a late trip, however short it turns out to be.
    const std::size_t later = std::min(newest + 6, steps.size() - 1);
    if (steps[newest].speed != 0 || steps[later].metres == steps[newest].metres)
      CHECK(found == expected);
  }
}

}  // namespace naru::broker::backlog_step_test
