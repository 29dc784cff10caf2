// tools/naru/demo/telemetry_watch.cpp
#include "tools/naru/demo/telemetry_watch.hpp"

#include <algorithm>

namespace naru::tools {
namespace {

constexpr std::uint64_t records_of_each_car = 5;
constexpr std::size_t shown_cars = 5;
constexpr std::size_t shown_payload_bytes = 60;

}  // namespace

Result<void> TelemetryWatch::read_to_end() {
  if (auto running = site_.check_processes(); !running) return running;
  for (bool has_more = true; has_more;) {
    const auto page = site_.control().get("/v1/streams/telemetry/records?limit=1000&from=" +
                                          percent_encode(cursor_));
    if (!page) return page.error();
    for (const Json& record : find_member(*page, "records")) {
      const std::string key = member_cell(record, "key");
      const auto sequence = record.at("sequence").get<std::uint64_t>();
      const auto [entry, is_new] = cars_.try_emplace(key, Car{sequence, sequence, {}});
      Car& car = entry->second;
      if (!is_new && sequence != ++car.last) {
        return Error{Errc::io, "the sequence of " + key + " has a gap: expected " +
                                   std::to_string(car.last) + ", found " +
                                   std::to_string(sequence)};
      }
      car.payload = member_cell(record, "payload");
      ++records_;
    }
    cursor_ = member_cell(*page, "cursor");
    has_more = find_member(*page, "more") == Json(true);
  }
  return {};
}

void TelemetryWatch::print_cars() const {
  Table table{{"VEHICLE", "FIRST", "LAST", "LAST PAYLOAD"}};
  std::size_t shown = 0;
  for (const auto& [key, car] : cars_) {
    if (++shown > shown_cars) break;
    table.add({key, std::to_string(car.first), std::to_string(car.last),
               car.payload.substr(0, shown_payload_bytes) + "..."});
  }
  print_indented(table.text(Shape::aligned));
  print_indented(std::to_string(records_) + " records followed from " +
                 std::to_string(cars_.size()) +
                 " vehicles, every vehicle's sequence without a gap");
}

Result<void> TelemetryWatch::await_cars(std::size_t cars) {
  const auto has_sent_enough = [](const auto& entry) {
    return entry.second.last - entry.second.first + 1 >= records_of_each_car;
  };
  auto arrived = wait_until(Seconds{90}, "not every vehicle sent telemetry", [&]() -> Result<bool> {
    if (const auto read = read_to_end(); !read) return read.error();
    return static_cast<std::size_t>(std::ranges::count_if(cars_, has_sent_enough)) >= cars;
  });
  if (arrived) print_cars();
  return arrived;
}

Result<void> TelemetryWatch::await_growth() {
  if (auto read = read_to_end(); !read) return read;
  const std::uint64_t earlier = records_;
  return wait_until(Seconds{30}, "no further telemetry arrived", [&]() -> Result<bool> {
    if (const auto read = read_to_end(); !read) return read.error();
    return records_ > earlier;
  });
}

}  // namespace naru::tools
