// broker/session/leader/lane_aws_iot.cpp
#include "broker/session/leader/lane_aws_iot.hpp"

#include "broker/device/device_topics.hpp"
#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

void LaneAwsIot::on(const hop::StreamAppend& append) {
  const storage::MessageView& message = append.message.message->view();
  const std::optional<AwsRequest> request = parse_aws_request(message.topic);
  if (!request) {  // A front's subscription event.
    return parts_.states.replies().add(append.key, {Bytes{message.topic}, Bytes{message.payload}});
  }
  if (request->kind <= AwsRequest::Kind::shadow_delete) return shadows_.on(append, *request);
  jobs_.on(append, *request);
}

void LaneAwsIot::on_failover(BytesView device) {
  if (!context_.settings.fleet.aws_iot || !has_state_topics(device)) return;
  shadows_.repeat_deltas(device);
  jobs_.repeat_notices(context_.led(cluster::lane_of(device)), device);
}

}  // namespace naru::broker
