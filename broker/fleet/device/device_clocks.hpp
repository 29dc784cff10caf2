// broker/fleet/device/device_clocks.hpp
//
// A state has values that a device's clock has dated, and values that their arrival has dated. A
// report that is older than a stored value is usually from the device's buffer, and must lose.
// These two rules find the reports that only look older, because the device's clock is behind:
//
//   - No value that the device's clock has dated is newer than the last time that the device has
//     stated, which is itself a value of the state. So only values that were dated by their arrival
//     can block a report that states a later time, and they give way.
//   - A buffer is uploaded faster than it was recorded. Reports that keep losing, and advance at
//     the pace of the broker's clock, are live: the device's clock was set back.
//
// Either can mistake a buffer for live reports, so the values that it lets in are unfit for guards
// until the device's clock has passed the time of those that they have replaced.
//
// No IO. Used on one shard. Owned by LaneTelemetry. It remembers 8,192 devices at most.
#pragma once

#include "broker/fleet/device/report.hpp"
#include "storage/base/recent_map.hpp"

namespace naru::broker {

class DeviceClocks {
 public:
  // Call before the report is merged. Sets back the times of the stored values that must not block
  // it, and returns the earliest time that it has given them, or nothing if it has changed none.
  std::optional<WallMillis> make_way(BytesView device, const Report& report, WallMillis arrival,
                                     StateSection& reported);

 private:
  // The first of a device's reports that have lost in a row.
  struct LateReport {
    WallMillis measured_at = 0, arrival = 0;
    WallMillis newest_stored = 0;  // It changes when a report wins.
  };

  bool is_set_back(BytesView device, const LateReport& report);

  RecentMap<Bytes, LateReport> late_{4'096};
};

}  // namespace naru::broker
