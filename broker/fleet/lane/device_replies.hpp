// broker/fleet/lane/device_replies.hpp
//
// DeviceReplies holds messages about a device until the device's pending writes are committed, so
// that no response shows a change that could still be lost. The messages are not stored.
//
// No IO. Used on one shard. Owned by LaneFleet. Bounded by the pending writes.
#pragma once

#include "broker/session/hop/live_sink.hpp"
#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class Publisher;

class DeviceReplies {
 public:
  struct Reply {
    Bytes topic, payload;
    // If set, only this connection gets the message, with QoS 0 and without a subscription.
    ConnectionId connection = 0;
    // Set if a guard has allowed it for now. It has QoS 0 and expires soon, so no session resends
    // it.
    bool is_guarded = false;
  };

  DeviceReplies(LaneContext& context, Publisher& publisher)
      : context_(context), publisher_(publisher) {}

  // Each begin_write() needs one settle(). The messages after a failed write are dropped.
  void begin_write(BytesView device) { after_writes_.of(device)[Bytes{device}].emplace_back(); }
  void settle(BytesView device, bool has_failed);
  void add(BytesView device, Reply reply);
  bool is_wanted(BytesView topic);

  void end_turn(LiveSink& live);

 private:
  LaneContext& context_;
  Publisher& publisher_;
  // By device, one list for each of its pending writes.
  LaneLocal<std::map<Bytes, std::vector<std::vector<Reply>>, std::less<>>> after_writes_{
      context_.leading};
  std::vector<Reply> ready_;
};

}  // namespace naru::broker
