// broker/app/store/disk_forecast.hpp
//
// DiskForecast estimates when a disk that fills steadily will reject data.
//
// It divides time into periods of several lengths, from seconds to hours. The lowest usage of each
// period counts, because flushes and compactions make the usage rise and fall. Growth is steady if
// each of the last periods has more than the one before, and the smallest of these steps is its
// rate. A burst makes too few steps. A forecast reaches ten times as far as its periods.
//
// No IO. Not thread-safe. Bounded by a few numbers for each length.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>

#include "storage/base/clock.hpp"

namespace naru::broker {

class DiskForecast {
 public:
  // Only the changes of these numbers matter.
  struct Usage {
    std::int64_t on_disk = 0;
    // Without the store's logs and deleted data. These grow for minutes even when a stream is at
    // its retention, until the store reclaims them.
    std::int64_t live = 0;
  };

  // Call about once a second. `headroom` is as in DiskWatch.
  void add(std::int64_t headroom, std::int64_t live_bytes, Instant now);
  // Returns nothing unless the disk fills steadily and soon.
  std::optional<Seconds> time_left() const { return time_left_; }

 private:
  struct Scale {
    Seconds period;
    Instant ends_at{};         // Of the last entry of `lows`, which is not complete.
    std::deque<Usage> lows{};  // Oldest first.

    void add(Usage usage, Instant now);
    double bytes_per_second() const;  // 0 without steady growth.
  };

  std::array<Scale, 6> scales_{{{Seconds{5}},
                                {Seconds{20}},
                                {Seconds{90}},
                                {Seconds{600}},
                                {Seconds{3600}},
                                {Seconds{6 * 3600}}}};
  std::optional<Seconds> time_left_;
};

}  // namespace naru::broker
