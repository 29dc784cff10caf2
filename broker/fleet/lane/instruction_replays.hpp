// broker/fleet/lane/instruction_replays.hpp
//
// Deltas and job notices are instructions: they can be withdrawn, so no session queues them.
// InstructionReplays gives a session that resumes the current instructions of the other devices
// that its filters follow. Such a session is a follower, for example a hub or a bridge.
//
// The follower's leader sends a request to the lane of each device that a filter names, or to every
// lane if a filter has a wildcard for the device. That lane's leader builds the instructions and
// sends them back. They reach only the follower, through its present filters and permissions.
//
// No IO. Used on one shard. Owned by LaneFleet. A wildcard costs a scan of each lane. Followers
// share a scan, a shard takes scan_steps_max steps in a tick, and followers_max can wait for one
// lane.
#pragma once

#include <map>
#include <set>
#include <utility>

#include "broker/fleet/lane/lane_device_states.hpp"

namespace naru::broker {

class InstructionReplays {
 public:
  // The topic of a request.
  static constexpr BytesView request_topic = "$replay";

  InstructionReplays(LaneContext& context, LaneDeviceStates& states, DeviceReplies& replies,
                     const DeviceProtocols& protocols)
      : context_(context), states_(states), replies_(replies), protocols_(protocols) {}

  // Call on the leader of a session that has resumed.
  void request(const LaneState& lane, const Session& session);
  void on(const hop::StreamAppend& request);
  void tick();

 private:
  // A step is a device that is read, or a message to one follower.
  static constexpr std::size_t scan_steps_max = 500, followers_max = 1'024;

  // Its fields are sent between nodes.
  struct Follower {
    LaneId lane = 0;
    SessionNumber session = 0;
    Bytes device;  // Its own, whose instructions DeviceEvents::on_resumed() publishes.

    auto operator<=>(const Follower&) const = default;
    template <class Archive>
    void fields(Archive& a) {
      a(lane, session, device);
    }
  };
  struct Scan {
    std::set<Follower> served;   // They get the devices after `last`.
    std::set<Follower> waiting;  // They came after the scan had begun, and get the next one.
    Bytes last;
  };

  // An empty device stands for all devices of the lane.
  void send_request(LaneId lane, const Follower& follower, BytesView device);
  // Returns the number of steps that it took.
  std::size_t replay(LaneState& lane, BytesView device, const std::set<Follower>& followers);
  // Replays the next device, or begins the next scan. Returns the number of steps, or 0 at the end.
  std::size_t advance(LaneState& lane, Scan& scan);

  LaneContext& context_;
  LaneDeviceStates& states_;
  DeviceReplies& replies_;
  const DeviceProtocols& protocols_;
  // The requests that wait until their lane has a leader, each with its device.
  std::map<LaneId, std::set<std::pair<Follower, Bytes>>> unsent_;
  std::map<LaneId, Scan> scans_;
  LaneId next_lane_ = 0;  // The lanes take turns.
};

}  // namespace naru::broker
