// test/support/car_days.hpp
//
// CarDay is one seeded day of a shared car: its rentals with their true metres, and its messages in
// the order in which a broker receives them. Tunnels and garages have no fix and no network.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "broker/fleet/distance/distance_job.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker::car_days {

inline constexpr WallMillis second = 1'000, minute = 60 * second, hour = 60 * minute;
inline constexpr WallMillis day_start = 1'767'225'600'000;
inline constexpr double unmeasured_m_max = 500;  // In a complete distance, as the guide states.

inline StateLeaf leaf(BytesView name, Bytes value) {
  return {Bytes{name} + '\0', std::move(value)};
}

// `north` is in metres from 50, 8.
inline TimedSample make_sample(WallMillis at, double speed, std::optional<double> north,
                               std::optional<double> odometer) {
  TimedSample sample{at, {}, true};
  if (north) sample.values = {leaf("lat", std::to_string(50 + *north / 111'195)), leaf("lon", "8")};
  if (odometer) sample.values.push_back(leaf("odometer", std::to_string(*odometer)));
  sample.values.push_back(leaf("speed", std::to_string(speed)));
  return sample;
}

inline TripDefinition drive_definition(bool has_odometer) {
  return {.name = "drive",
          .begin = "speed > 5",
          .end = "speed < 1",
          .for_ms = 5 * minute,
          .odometer = has_odometer ? "odometer" : ""};
}

inline DistanceQuery make_query(TimeSpan range, const TripDefinition& trip) {
  DistanceQuery query;
  query.device = "car";
  query.range = range;
  query.now = day_start + 72 * hour;
  query.set = AlertSet::compile({}, std::array{trip}).value();
  return query;
}

struct Message {
  WallMillis received_at = 0;
  std::vector<TimedSample> samples;
};

inline DistanceAnswer measure(const DistanceQuery& query, std::span<const Message> messages) {
  DistanceJob job{query};
  for (const Message& message : messages) {
    if (message.samples.back().at + 2 * hour >= query.range.from) job.add(message.samples);
  }
  while (!job.run(100).value()) {
  }
  return job.finish();
}

inline bool bounds(const DistanceAnswer& answer, double metres) {
  return static_cast<double>(answer.metres_min) <= metres &&
         metres <= static_cast<double>(answer.metres_max);
}

struct RecordedTrip {
  WallMillis ended_at = 0;
  double metres = 0;
  bool is_by_odometer = false, is_late = false;
};

class CarDay {
 public:
  struct Rental {
    TimeSpan time;
    double metres = 0;
    // One step of the odometer. If it was not read while the car stood at an end, the speeds divide
    // the way between two readings, and can also miss half the way between two samples.
    double tolerance = 0;
  };

  explicit CarDay(std::uint64_t seed, bool needs_odometer = false) : rng_(seed) {
    has_odometer = rng_.chance(0.75) || needs_odometer;
    odometer_step = rng_.chance(0.7) ? 10 : 100;
    has_batches_ = rng_.chance(0.5);
    sends_newest_first_ = rng_.chance(0.5);
    park(hour);
    for (std::uint64_t left = 2 + rng_.below(3); left != 0; --left) rent();
    // The cleaner takes it out of its last garage.
    drive();
    park(3 * hour);
    for (Rental& rental : rentals) {
      const bool is_read = read_at_rest_.contains(driven_at(rental.time.from)) &&
                           read_at_rest_.contains(driven_at(rental.time.to));
      rental.tolerance = odometer_step + (is_read ? 0 : 100);
    }
  }

  // Returns by how many metres a trip by the odometer exceeds its readings at most, or 0. Its first
  // reading can be the last one that earlier trips have counted, and its last one can be during its
  // stop. A trip does not count a reading that arrives after its end.
  double excess_of(std::vector<RecordedTrip> trips) const {
    std::ranges::sort(trips, {}, &RecordedTrip::ended_at);
    double excess = 0, first = 0, counted = 0;
    for (const RecordedTrip& trip : trips) {
      const double most = driven_at(trip.ended_at + 5 * minute) - first + odometer_step;
      if (trip.is_by_odometer) excess = std::max(excess, trip.metres - most);
      counted += trip.metres;
      if (trip.is_late) continue;
      const double read = *std::prev(read_.upper_bound(driven_at(trip.ended_at - minute)));
      first = counted = std::min(read, counted);
    }
    return excess;
  }

  bool has_odometer = false;
  double odometer_step = 0;
  std::vector<Rental> rentals;
  std::vector<Message> messages;

 private:
  static constexpr WallMillis interval = 10 * second;

  double driven_at(WallMillis at) const { return std::prev(driven_.upper_bound(at))->second; }

  void rent() {
    Rental rental{{now_ + rng_.below(interval), 0}, -metres_};
    wait(1 + rng_.below(6));
    for (std::uint64_t left = 1 + rng_.below(2); left != 0; --left) {
      drive();
      is_underground_ = rng_.chance(0.5);
      if (rng_.chance(0.3)) wait(2, false);  // At a barrier.
      move(is_underground_ ? 4 : 0, 18);
      wait(2 + rng_.below(8));
      if (left > 1) park(rng_.below(hour));
    }
    rental.time.to = now_ + rng_.below(interval);
    rental.metres += metres_;
    rentals.push_back(rental);
    park(interval + rng_.below(rng_.chance(0.3) ? 10 * minute : 3 * hour));
  }

  void drive() {
    move(is_underground_ ? 4 : 0, 18);
    if (std::exchange(is_underground_, false) && rng_.chance(0.3)) wait(2);  // At a barrier.
    for (std::uint64_t legs = 2 + rng_.below(4); legs != 0; --legs) {
      move(3 + rng_.below(15), 18.0 * static_cast<double>(1 + rng_.below(4)));
      is_underground_ = rng_.chance(0.4);  // A tunnel.
      move(is_underground_ ? 3 + rng_.below(35) : 0, 72);
      is_underground_ = false;
      move(1 + rng_.below(6), 36);
      if (legs > 1) wait(rng_.below(8));
    }
  }

  void move(std::uint64_t samples, double speed) {
    for (; samples != 0; --samples) {
      metres_ += speed / 3.6 * interval / second;
      report(interval, speed, is_underground_);
    }
  }
  void wait(std::uint64_t samples, bool may_be_underground = true) {
    for (; samples != 0; --samples) report(interval, 0, may_be_underground && is_underground_);
  }
  // A parked car reports each half hour.
  void park(WallMillis time) {
    const WallMillis until = now_ + time / interval * interval;
    flush_batch(is_underground_);
    while (now_ + 30 * minute <= until) {
      logged_at_ = 0;
      report(30 * minute, 0, is_underground_);
      flush_batch(is_underground_);
    }
    now_ = until;
  }

  // With batches, only a log of every two minutes has the odometer, and it overtakes its batch.
  void report(WallMillis pause, double speed, bool is_offline) {
    now_ += pause;
    driven_[now_] = metres_;
    const auto north = is_offline ? std::nullopt : std::optional{metres_};
    const double shown = 800'000 + std::floor(metres_ / odometer_step + 1e-6) * odometer_step;
    const TimedSample log =
        make_sample(now_, speed, north, has_odometer ? std::optional{shown} : std::nullopt);
    if (!has_batches_ || now_ >= logged_at_ + 2 * minute) {
      logged_at_ = now_;
      read_.insert(metres_);
      if (speed == 0) read_at_rest_.insert(metres_);
      send({log}, is_offline);
    }
    if (!has_batches_) return;
    batch_.push_back(make_sample(now_, speed, north, {}));
    if (batch_.size() == 6) flush_batch(is_offline);
  }
  void flush_batch(bool is_offline) {
    if (!batch_.empty()) send(std::exchange(batch_, {}), is_offline);
  }
  void send(std::vector<TimedSample> samples, bool is_offline) {
    const bool goes_first = !is_offline && sends_newest_first_;
    buffer_.insert(goes_first ? buffer_.begin() : buffer_.end(), std::move(samples));
    for (; !is_offline && !buffer_.empty(); buffer_.pop_front())
      messages.push_back({now_, std::move(buffer_.front())});
  }

  Rng rng_;
  bool has_batches_ = false, sends_newest_first_ = false, is_underground_ = false;
  WallMillis now_ = day_start, logged_at_ = 0;
  double metres_ = 0;
  std::map<WallMillis, double> driven_{{0, 0}};
  std::set<double> read_{0}, read_at_rest_;  // The metres at which the odometer was read.
  std::vector<TimedSample> batch_;
  std::deque<std::vector<TimedSample>> buffer_;
};

}  // namespace naru::broker::car_days
