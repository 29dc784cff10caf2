// broker/fleet/aws_iot/lane_aws_iot.cpp
#include "broker/fleet/aws_iot/lane_aws_iot.hpp"

#include <utility>
#include "broker/fleet/aws_iot/presence_event.hpp"
#include "broker/session/topics/device_topics.hpp"

namespace naru::broker {

bool LaneAwsIot::serve(const hop::StreamAppend& append) {
  const storage::MessageView& message = append.message.message->view();
  if (!is_aws_topic(message.topic)) return false;
  const std::optional<AwsRequest> request = parse_aws_request(message.topic);
  if (!request) {  // A front's subscription event.
    replies_.add(append.key, {Bytes{message.topic}, Bytes{message.payload}});
  } else if (request->kind <= AwsRequest::Kind::shadow_delete) {
    shadows_.on(append, *request);
  } else {
    jobs_.on(append, *request);
  }
  return true;
}

std::optional<DeviceProtocol::Event> LaneAwsIot::describe_presence(BytesView device,
                                                                   const PresenceRow& row) const {
  LifecycleEvent event = aws_presence_event(device, row, context_.wall);
  return Event{std::move(event.topic), std::move(event.payload)};
}

void LaneAwsIot::add_instructions(LaneState& lane, BytesView device,
                                  std::vector<DeviceReplies::Reply>& instructions) {
  for (DeviceReplies::Reply& delta : shadows_.deltas(device))
    instructions.push_back(std::move(delta));
  if (auto notice = jobs_.notice_for_followers(lane, device))
    instructions.push_back(std::move(*notice));
}

bool LaneAwsIot::watches_state(BytesView device) {
  return has_state_topics(device) &&
         replies_.is_wanted(shadow_topic(device, {}) + "/update/documents");
}

bool LaneAwsIot::streams_state(BytesView device) {
  return has_state_topics(device) &&
         replies_.has_rule(shadow_topic(device, {}) + "/update/documents");
}

void LaneAwsIot::on_state_written(BytesView device, const DeviceState* previous,
                                  const DeviceState& current, bool has_new_delta, UnitDraft& unit) {
  shadows_.announce({device, {}}, previous, current, has_new_delta, AwsMessage{{}}, unit);
}

void LaneAwsIot::on_resumed(BytesView device) {
  if (!has_state_topics(device)) return;
  for (DeviceReplies::Reply& delta : shadows_.deltas(device))
    replies_.add(device, std::move(delta));
  jobs_.repeat_notices(context_.led(cluster::lane_of(device)), device);
}

void LaneAwsIot::on_command_written(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  replies_.begin_command_write(lane.lane(), command.device);
  const CommandState state = state_of(command);
  if (has_ended(state) && state != CommandState::superseded) jobs_.add_event(lane, command, unit);
}

void LaneAwsIot::on_command_settled(LaneState& lane, const CommandRow& command, bool has_failed) {
  replies_.settle_command(lane.lane(), command.device, has_failed);
  if (!has_failed) jobs_.on_committed(lane, command);
}

}  // namespace naru::broker
