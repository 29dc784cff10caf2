// broker/session/leader/unheard_devices.hpp
//
// UnheardDevices knows which devices could run a command, but could not reply to it. MQTT 3 cannot
// refuse a publish, so a front withholds the acknowledgement of a report that was not stored. The
// client's library then fills its window, and keeps a reply with QoS 1 or 2 after those reports.
// LaneCommands lets the commands of such a device wait.
//
// No IO. Used on one shard. Owned by LaneCommands. Bounded by the connected devices.
#pragma once

#include <set>
#include <vector>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

struct LaneParts;

class UnheardDevices {
 public:
  UnheardDevices(LaneContext& context, LaneParts& parts) : context_(context), parts_(parts) {}

  void on(const hop::ReplyPath& path);
  // A deferred device counts until take_heard() returns it, so its commands keep their order.
  bool contains(BytesView device) const;
  // Notes that a command waits for the device.
  void defer(const Bytes& device) { deferred_.of(device).insert(device); }
  // Returns and forgets the deferred devices that can reply again, or are offline. Call regularly.
  std::vector<Bytes> take_heard();

 private:
  bool is_reply_blocked(BytesView device) const;

  LaneContext& context_;
  LaneParts& parts_;
  LaneLocal<std::set<Bytes, std::less<>>> deferred_{context_.leading};
  StoreMillis next_check_ = 0;
};

}  // namespace naru::broker
