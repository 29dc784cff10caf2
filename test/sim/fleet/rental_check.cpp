// test/sim/fleet/rental_check.cpp
//
// The feature `rentals`: a tracker plays a CarDay, with its batches and late uploads, and a backend
// bills as trips.md says. A complete distance must be right within the stated error, each rental
// must become complete, and the recorded trips must not be longer than the odometer allows.
#include <nlohmann/json.hpp>

#include "test/sim/fleet/parts.hpp"
#include "test/sim/fleet/stream_reading.hpp"
#include "test/support/car_days.hpp"

namespace naru::test {
namespace {

using broker::car_days::CarDay;

constexpr BytesView tracker_id = "tracker", rental_stream = "rentals";

class RentalCheck final : public Part {
 public:
  explicit RentalCheck(World& world)
      : world_(world),
        rng_(world.rng_for("rentals")),
        day_(rng_.below(1'000'000), true),
        shift_(world.wall() + rng_.below(3 * day_ms) - broker::car_days::day_start),
        client_(world.add_client({.id = Bytes{tracker_id}, .wire = world.wire_quality()})) {
    broker::RuleText rule;
    rule.name = rule.stream = rental_stream;
    rule.from = {"rentals/+"};
    rule.key = "${topic[1]}";
    const broker::Rule to_stream = broker::make_rule(rule).value();
    rule.name = "rental-state";
    rule.stream = broker::state_stream;
    rule.split = "samples";
    rule.time = "at";
    for (Server* const server : world.servers()) {
      server->streams.push_back(
          {Bytes{rental_stream}, Millis{90 * day_ms}, 0, 100'000, true, false, {}});
      server->options.rules.push_back(to_stream);
      server->options.rules.push_back(broker::make_rule(rule).value());
    }
    plan_request(0);
  }

  void step() override {
    for (; sent_ < day_.messages.size() && send_at() <= world_.wall(); ++sent_) {
      send(day_.messages[sent_]);
      // The worst moment to ask is between the messages of an upload.
      if (ask_at_ != no_event) plan_request(0);
    }
    if (world_.wall() >= ask_at_) ask();
  }

  WallMillis next_event() const override { return std::min(send_at(), ask_at_); }

  std::string unsettled() const override {
    return billed_ < day_.rentals.size() && !has_lost_reports_ ? " a rental's bill" : "";
  }

  void check() override {
    if (world_.wall() > shift_ + broker::car_days::day_start + 30 * day_ms) return;
    bool is_read = false;
    read_stream(world_, "trips", [&](const StreamReading& reading) {
      check_trips(reading);
      is_read = true;
    });
    world_.run_until([&] { return is_read; }, Millis{day_ms});
  }

 private:
  WallMillis send_at() const {
    return sent_ < day_.messages.size() ? day_.messages[sent_].received_at + shift_ : no_event;
  }

  void send(const broker::car_days::Message& message) {
    Bytes samples;
    for (const broker::TimedSample& sample : message.samples) {
      samples.append(samples.empty() ? "" : ",").append(broker::values_json(sample.values));
      samples.insert(samples.size() - 1, R"(,"at":)" + std::to_string(sample.at + shift_));
    }
    client_.publish({.topic = "rentals/" + Bytes{tracker_id},
                     .payload = R"({"samples":[)" + samples + "]}",
                     .on_answer = [this](bool is_accepted) { has_lost_reports_ |= !is_accepted; }});
  }

  void plan_request(WallMillis pause) {
    ask_at_ = billed_ < day_.rentals.size() && !has_lost_reports_
                  ? std::max(world_.wall() + pause, day_.rentals[billed_].time.to + shift_)
                  : no_event;
  }

  void ask() {
    ask_at_ = no_event;
    const CarDay::Rental& rental = day_.rentals[billed_];
    const Bytes target = "/v1/devices/" + Bytes{tracker_id} +
                         "/distance?from=" + std::to_string(rental.time.from + shift_) +
                         "&to=" + std::to_string(rental.time.to + shift_);
    world_.call("GET", target, {}, [this, &rental](const Reply& reply) {
      const auto answer = reply.status == 200 ? nlohmann::json::parse(reply.body) : nullptr;
      if (answer.is_null() || answer.at("status") == "waiting" || has_lost_reports_)
        return plan_request(rng_.below(hour_ms));
      world_.count("rentals billed");
      if (answer.at("status") != "complete" || !answer.at("distance_m").is_number() ||
          rental.metres < answer.at("distance_min_m").get<double>() ||
          rental.metres > answer.at("distance_max_m").get<double>() ||
          std::abs(answer.at("distance_m").get<double>() - rental.metres) >
              rental.tolerance + broker::car_days::unmeasured_m_max)
        world_.fail("a rental of " + std::to_string(rental.metres) + " m has " + reply.body);
      ++billed_;
      plan_request(0);
    });
  }

  void check_trips(const StreamReading& reading) {
    std::vector<broker::car_days::RecordedTrip> trips;
    for (const ReadRecord& record : reading.records) {
      if (record.key != tracker_id) continue;
      world_.trace("the tracker has the trip ", record.payload);
      const auto trip = nlohmann::json::parse(record.payload);
      trips.push_back({trip.at("ended_at").get<WallMillis>() - shift_, trip.at("distance_m"),
                       trip.at("distance_source") == "odometer", trip.contains("late")});
    }
    world_.count("trips of rentals checked", trips.size());
    if (const double excess = day_.excess_of(trips); excess > 0)
      world_.fail("a trip of the tracker counts " + std::to_string(excess) + " m twice");
  }

  World& world_;
  Rng rng_;
  const CarDay day_;
  const WallMillis shift_;  // From the day's times to the world's.
  MqttClient& client_;
  std::size_t sent_ = 0, billed_ = 0;
  WallMillis ask_at_ = no_event;   // No event while a request is pending.
  bool has_lost_reports_ = false;  // Set by a refusal. The tracker does not repeat that report.
};

}  // namespace

// A restore and a wrong clock both change what the broker knows of the day.
std::unique_ptr<Part> make_rentals(World& world) {
  const bool is_possible = world.has("trips") && !world.has("restore") && !world.has("wrong-clock");
  return is_possible && world.chooses("rentals", 0.5) ? std::make_unique<RentalCheck>(world)
                                                      : nullptr;
}

}  // namespace naru::test
