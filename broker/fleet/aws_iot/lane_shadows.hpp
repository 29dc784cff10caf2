// broker/fleet/aws_iot/lane_shadows.hpp
//
// LaneShadows serves AWS IoT device shadows, over MQTT and for the API. A thing's classic shadow is
// its state document. Its named shadows are further rows of DeviceRows.
//
// No IO. Used on one shard. Owned by ShardFleet. Bounded by ShadowIndex::named_max shadows for each
// of FleetSettings::devices_per_lane things in a lane.
#pragma once

#include "broker/fleet/aws_iot/shadow_documents.hpp"
#include "broker/fleet/lane/lane_device_states.hpp"
#include "broker/session/topics/aws_topics.hpp"

namespace naru::broker {

class DeviceRows;

struct ShadowName {
  BytesView thing, name;  // The name of the classic shadow is empty.
};

class LaneShadows {
 public:
  using Verdict = LaneDeviceStates::Verdict;

  LaneShadows(LaneContext& context, DeviceRows& rows, LaneDeviceStates& states,
              DeviceReplies& replies)
      : context_(context), rows_(rows), states_(states), replies_(replies) {}

  void on(const hop::StreamAppend& append, const AwsRequest& request);
  // For the API: updates or deletes, and completes `number` as LaneDeviceStates::update() does.
  Verdict change(const AwsRequest& request, BytesView body, std::uint64_t number);
  // These read what is committed.
  static Verdict get(const LaneState& lane, ShadowName shadow, WallMillis now);
  static std::vector<Bytes> names(const LaneState& lane, BytesView thing);

  // Publishes the delta of a change that was just written, and with `previous` its documents.
  void announce(ShadowName shadow, const DeviceState* previous, const DeviceState& current,
                bool with_delta, const AwsMessage& request, UnitDraft& unit);
  // Returns the current deltas that have a subscriber or a rule.
  std::vector<DeviceReplies::Reply> deltas(BytesView thing);

 private:
  // Each adds its writes to the unit and its accepted response to the replies, and returns that
  // response. `own` is set for the thing's own request.
  Verdict serve(const AwsRequest& request, BytesView body, const AwsMessage& message,
                const hop::StreamAppend* own, const Evidence& evidence, UnitDraft& unit);
  Verdict update(ShadowName shadow, const AwsMessage& message, const hop::StreamAppend* own,
                 const Evidence& evidence, UnitDraft& unit);
  Verdict erase(ShadowName shadow, const AwsMessage& message, const hop::StreamAppend* own,
                UnitDraft& unit);
  Verdict accept(ShadowName shadow, BytesView operation, Bytes document, UnitDraft& unit);
  // Returns false if the disk cannot take the request's change, or a record about that change.
  bool has_room(const AwsRequest& request) const;

  LaneDeviceStates::Draft open(ShadowName shadow) const;
  ShadowIndex load_index(BytesView thing) const;
  // An empty row deletes the shadow.
  void put(ShadowName shadow, Bytes row, UnitDraft& unit);
  void put_index(BytesView thing, const ShadowIndex& index, UnitDraft& unit);
  bool has_room_for_index(BytesView thing, bool is_for_deletion) const;
  LaneState& lane_of_thing(BytesView thing) const { return context_.led(cluster::lane_of(thing)); }

  LaneContext& context_;
  DeviceRows& rows_;
  LaneDeviceStates& states_;
  DeviceReplies& replies_;
};

}  // namespace naru::broker
