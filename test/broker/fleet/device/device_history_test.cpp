// test/broker/fleet/device/device_history_test.cpp
//
// Thinning keeps peaks and corners, and a search for late uploads ends only when it may.
#include <catch2/catch.hpp>

#include "broker/fleet/history/sample_backlog_watch.hpp"
#include "broker/fleet/history/signal_history.hpp"
#include "broker/fleet/history/track.hpp"

namespace naru::broker::device_history_test {

TimedSample sample(WallMillis at, BytesView json) {
  return {at, flatten_patch({JsonSpan::Kind::object, json}).value()};
}

TEST_CASE("A thinned signal keeps its peaks, and spends no points on silence", "[history]") {
  const std::size_t most = GENERATE(2U, 3U, 4U, 5U, 100U);
  std::vector<SignalPoint> points{{1, "50"}};
  for (WallMillis at = 900'005'000; at > 900'000'000; --at)
    points.push_back({at, at % 9 == 0 ? "\"n/a\"" : std::to_string(40 + at % 20)});
  points[777].value = "\"180.5\"";
  points[778].value = "-3";
  CHECK(thin_signal(points, most));
  CHECK(points.size() <= most);
  CHECK(points.size() >= most * 3 / 4);
  CHECK(std::ranges::is_sorted(points, {}, &SignalPoint::at));
  CHECK(std::ranges::count(points, "\"180.5\"", &SignalPoint::value) == 1);
  CHECK(std::ranges::count(points, "-3", &SignalPoint::value) == 1);
}

TEST_CASE("A single change survives repeated thinning", "[history]") {
  SignalHistory history{{"door.open"}, 10};
  for (WallMillis at = 1; at <= 12'000; ++at)
    history.add(sample(at, at == 99 ? R"({"door":{"open":true}})" : R"({"door":{"open":false}})"));
  const Bytes json = history.finish(true, false);
  CHECK(json.starts_with(R"({"signals":{"door.open":[[12000,false])"));
  CHECK(json.ends_with(R"([99,true],[1,false]]},"thinned":true,"truncated":false})"));
}

TEST_CASE("A track follows a nested position while the top-level one is stale", "[history]") {
  TrackBuilder builder;
  builder.add(sample(3'600'000, R"({"data":{"lat":3,"lon":3}})"));
  builder.add(sample(1'000, R"({"lat":1,"lon":1})"));
  builder.add(sample(2'000, R"({"data":{"lat":2,"lon":2}})"));
  builder.add(sample(7'200'000, R"({"home":{"lat":4,"lon":4}})"));
  CHECK(builder.finish(9).points == std::vector<TrackPoint>{{1'000, 1, 1}, {3'600'000, 3, 3}});
}

TEST_CASE("A thinned track keeps the end of a dead-end road", "[history]") {
  std::vector<TrackPoint> points;
  for (int step = 0; step <= 1'000; ++step)
    points.push_back(
        {static_cast<WallMillis>(step) * 1'000, 37 - std::abs(step - 333) * 1e-4, 127});
  const std::vector<TrackPoint> corners{points[0], points[333], points[1'000]};
  CHECK(thin_track(points, 3));
  CHECK(points == corners);
}

TEST_CASE("Coordinates that come one by one make no stairs", "[history]") {
  TrackBuilder builder;
  builder.add(sample(1'000, R"({"lat":1})"));
  builder.add(sample(1'001, R"({"lon":1})"));
  builder.add(sample(2'000, R"({"lat":2})"));
  builder.add(sample(2'001, R"({"lon":2})"));
  builder.add(sample(3'000, R"({"lon":3})"));
  builder.add(sample(4'000, R"({"lat":0})"));
  builder.add(sample(4'001, R"({"lon":0})"));
  CHECK(builder.finish(10).points ==
        std::vector<TrackPoint>{{1'001, 1, 1}, {2'001, 2, 2}, {3'000, 2, 3}});
}

TEST_CASE("A device has caught up after 15 minutes online without a backlog", "[history]") {
  constexpr WallMillis hour = 3'600'000;
  SampleBacklogWatch watch{hour};
  const auto drive = [&](WallMillis start, WallMillis minutes) {
    for (WallMillis at = start; at <= start + minutes * 60'000; at += 1'000) watch.note(at, at, at);
    return watch.has_caught_up();
  };
  CHECK_FALSE(drive(0, 60));
  CHECK_FALSE(drive(5 * hour, 5));
  CHECK_FALSE(drive(9 * hour, 5));
  watch.note(10 * hour, 2 * hour, 3 * hour);
  CHECK_FALSE(drive(10 * hour, 14));
  CHECK(drive(11 * hour, 1));
}

}  // namespace naru::broker::device_history_test
