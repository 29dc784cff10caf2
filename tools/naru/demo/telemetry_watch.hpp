// tools/naru/demo/telemetry_watch.hpp
//
// TelemetryWatch follows the stream `telemetry`, and checks that no car's sequence has a gap.
//
// Edge: the broker's control socket. Lives on the one thread of naru. Borrows the site.
// Bounded by: one entry for each car.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "tools/naru/demo/demo_site.hpp"

namespace naru::tools {

class TelemetryWatch {
 public:
  explicit TelemetryWatch(DemoSite& site) : site_(site) {}

  // Waits until `cars` cars have each sent five records, and prints the first few cars.
  Result<void> await_cars(std::size_t cars);
  // Reads to the end of the stream, and waits for a later record.
  Result<void> await_growth();

 private:
  struct Car {
    std::uint64_t first = 0, last = 0;  // Sequence numbers.
    std::string payload;                // Of the last record.
  };

  // The first call only finds the end of the stream. Fails at a gap.
  Result<void> read_to_end();
  void print_cars() const;

  DemoSite& site_;
  std::string cursor_ = "latest";
  std::map<std::string, Car> cars_;
  std::uint64_t records_ = 0;
};

}  // namespace naru::tools
