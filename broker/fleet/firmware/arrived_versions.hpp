// broker/fleet/firmware/arrived_versions.hpp
//
// ArrivedVersions knows the last `firmware` that has arrived from a device since its update has
// succeeded. The state cannot tell that: it orders values by the device's clock, which the reboot
// of an update often sets back. Nothing is stored, so a new leader begins with the state's value.
//
// No IO. Used on one shard. Owned by LaneFirmware. It has an entry for each updated device, for as
// long as the ledger keeps the device's command.
#pragma once

#include <map>

#include "broker/rules/report_head.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class ArrivedVersions {
 public:
  explicit ArrivedVersions(LaneContext& context) : context_(context) {}

  // Forgets what has arrived so far, and follows the device's reports.
  void on_success(const CommandRow& command);
  void on_report(BytesView device, BytesView payload, const ReportHead& head);
  // Returns the value as JSON, or an empty string if none has arrived. If the success was before
  // this leader's time, it follows the device from now on, and returns `assumed` until then.
  BytesView follow(const CommandRow& command, BytesView assumed);
  void sweep(LaneId lane);

 private:
  struct Arrival {
    Bytes version;
    StoreMillis kept_until = 0;
    bool has_seen_success = false;
  };

  LaneContext& context_;
  LaneLocal<std::map<Bytes, Arrival, std::less<>>> arrivals_{context_.leading};  // By device.
};

}  // namespace naru::broker
