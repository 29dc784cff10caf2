// test/broker/fleet/distance/car_days_test.cpp
//
// Seeded days of shared cars, against their true metres.
#include "test/support/car_days.hpp"

#include <catch2/catch.hpp>

#include "broker/fleet/alert/alert_trial.hpp"
#include "broker/fleet/distance/distance_json.hpp"
#include "broker/text/parse_number.hpp"

namespace naru::broker::car_days {
namespace {

std::vector<Message> shuffled_with_repeats(std::vector<Message> messages, Rng rng) {
  for (std::size_t i = 0, count = messages.size(); i < count; ++i) {
    if (rng.chance(0.1)) messages.push_back(messages[i]);
  }
  for (std::size_t i = messages.size(); i > 1; --i)
    std::swap(messages[i - 1], messages[rng.below(i)]);
  return messages;
}

std::uint64_t number_in(BytesView json, BytesView name) {
  std::array<JsonSpan, 1> found;
  REQUIRE(scan_json(json, std::array{JsonPath{Bytes{name}}}, found));
  return parse_number<std::uint64_t>(found[0].raw).value_or(0);
}

std::vector<AlertEvent> live_trips(const CarDay& day) {
  AlertTrial trial{make_query({}, drive_definition(true)).set, nullptr};
  for (const Message& message : day.messages) {
    Report report;
    for (const TimedSample& each : message.samples) {
      Report::Sample& sample = report.samples.emplace_back();
      sample.update.evidence = {each.at, TimeSource::device_clock};
      sample.update.reported = each.values;
    }
    trial.add("car", report, message.received_at);
  }
  trial.finish(day_start + 72 * hour);
  return trial.events();
}

TEST_CASE("distance: the rentals of 300 car-days are complete, right, and free of their order") {
  std::size_t rentals = 0, complete = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const CarDay day{seed};
    const std::vector<Message> shuffled = shuffled_with_repeats(day.messages, Rng{seed});
    for (const CarDay::Rental& rental : day.rentals) {
      const DistanceQuery query = make_query(rental.time, drive_definition(day.has_odometer));
      const DistanceAnswer answer = measure(query, day.messages);
      const Bytes json = distance_json(query, true, answer);
      CAPTURE(seed, rental.metres, json);
      ++rentals;
      complete += answer.status == DistanceStatus::complete ? 1 : 0;
      // Positions miss the ramps of the garages at both ends, and the step to the first fix.
      const double tolerance = day.has_odometer ? rental.tolerance : 600;
      CHECK(std::abs(static_cast<double>(answer.metres) - rental.metres) <= tolerance);
      CHECK(bounds(answer, rental.metres));
      CHECK(distance_json(query, true, measure(query, shuffled)) == json);
    }
  }
  CHECK(100 * complete >= 99 * rentals);
}

TEST_CASE("distance: the bounds hold at each moment of an upload") {
  std::size_t waits = 0;
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    const CarDay day{seed, true};
    const std::span messages{day.messages};
    for (const CarDay::Rental& rental : day.rentals) {
      DistanceQuery query = make_query(rental.time, drive_definition(true));
      auto next = std::ranges::lower_bound(messages, rental.time.to, {}, &Message::received_at);
      DistanceAnswer first;
      for (; first.status != DistanceStatus::complete && next != messages.end(); ++waits) {
        query.now = next->received_at;
        first = measure(query, {messages.begin(), ++next});
        CAPTURE(seed, rental.metres, distance_json(query, true, first));
        CHECK(bounds(first, rental.metres));
      }
      CAPTURE(seed, distance_json(query, true, first));
      CHECK(std::abs(static_cast<double>(first.metres) - rental.metres) <=
            rental.tolerance + unmeasured_m_max);
    }
  }
  CHECK(waits > 500);
}

TEST_CASE("trip: the live trips of 300 car-days count no way of the odometer twice") {
  std::size_t trips = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const CarDay day{seed, true};
    std::vector<RecordedTrip> recorded;
    Bytes listed;
    for (const AlertEvent& trip : live_trips(day)) {
      recorded.push_back({trip.at, static_cast<double>(number_in(trip.json, "distance_m")),
                          trip.json.find(R"(:"odometer")") != Bytes::npos, trip.is_late});
      listed += trip.json + '\n';
    }
    CAPTURE(seed, listed);
    CHECK(day.excess_of(recorded) == 0);
    trips += recorded.size();
  }
  CHECK(trips > 500);
}

}  // namespace
}  // namespace naru::broker::car_days
