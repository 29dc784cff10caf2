// tools/naru/fleet/car_reports.hpp
//
// CarReports is what one car of a car-sharing fleet has to say, from trip to trip:
//
//   boot        once, at the begin
//   log         every 2 minutes on the way, every 30 where it is parked
//   door        at once, when somebody opens or locks it
//   kinematic   every minute on the way, with a sample of each second
//
// Sans-IO: no clock; times are the car's own and never fall. Lives on one thread.
// Owned by: one vehicle. Bounded by a minute of samples.
#pragma once

#include <deque>
#include <string>

#include "storage/base/clock.hpp"
#include "tools/naru/fleet/signal_source.hpp"

namespace naru::tools {

class CarReports {
 public:
  CarReports(std::string device, WallMillis begins_at, std::uint64_t seed);

  struct Report {
    Seconds at{0};  // After the begin.
    std::string payload;
  };
  Report next();

 private:
  void pass_second();
  void turn();  // A trip begins or ends.
  void report(const char* type, const std::string& more);
  void log();
  std::string time() const;

  const std::string device_;
  const WallMillis begins_at_;
  Rng random_;
  MadeUpDrive drive_;
  std::deque<Report> reports_;  // Not taken yet.
  std::string samples_;
  int sampled_ = 0;
  bool is_driving_ = false;
  Seconds now_{0}, turns_at_{0}, logged_at_{0};
};

}  // namespace naru::tools
