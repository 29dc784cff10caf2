// test/tools/naru/fleet/car_reports_test.cpp
//
// Goal: a car reports as its fleet's contract says, whatever its day is like. Method: a day of many
// seeds, each report read back as JSON.

#include "tools/naru/fleet/car_reports.hpp"

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

namespace naru::tools::car_reports_test {

TEST_CASE("A car reports in its rhythm, from trip to trip", "[fleet]") {
  const auto seed = GENERATE(range(std::uint64_t{1}, std::uint64_t{6}));
  CarReports car{"car-7", 1'795'305'600'000, seed};
  Seconds last{0}, logged{0};
  bool is_driving = false;
  std::map<std::string, int> counts;
  for (CarReports::Report report = car.next(); report.at < std::chrono::hours{24};
       report = car.next()) {
    CHECK(report.at >= std::exchange(last, report.at));
    const auto json = nlohmann::json::parse(report.payload);
    const auto type = json.at("type").get<std::string>();
    CHECK(json.at("device_no").get<std::string>() == "car-7");
    ++counts[type];
    if (type == "door") {
      is_driving = json.at("door").get<std::string>() == "opened";
      logged = report.at;  // It tells how it is now.
    }
    if (type == "log") {
      CHECK(report.at - logged <= (is_driving ? Seconds{120} : Seconds{1800}));
      logged = report.at;
    }
    if (type != "kinematic") continue;
    CHECK(is_driving);
    const auto& samples = json.at("measurements");
    CHECK(samples.size() == 60);
    CHECK(samples.front().at("timestamp_iso") < samples.back().at("timestamp_iso"));
    CHECK(report.payload.size() > 4'000);
  }
  CHECK(counts["boot"] == 1);
  CHECK(counts["door"] > 10);
  CHECK(counts["log"] > 100);
  CHECK(counts["kinematic"] > 100);
}

}  // namespace naru::tools::car_reports_test
