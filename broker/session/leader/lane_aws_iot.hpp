// broker/session/leader/lane_aws_iot.hpp
//
// LaneAwsIot gives each request under $aws to the part that answers it. Like the requests under
// $state, they reach the thing's lane as appends to the stream `$state`.
//
// No IO. Used on one shard. Owned by LaneParts.
#pragma once

#include "broker/session/leader/lane_jobs.hpp"
#include "broker/session/leader/lane_shadows.hpp"

namespace naru::broker {

class LaneAwsIot {
 public:
  LaneAwsIot(LaneContext& context, LaneParts& parts, Publisher& publisher)
      : context_(context),
        parts_(parts),
        shadows_(context, parts),
        jobs_(context, parts, publisher) {}

  void on(const hop::StreamAppend& append);
  // Call when a new leader learns of a connection. Its device may have missed notifications, and
  // does not know that it should ask.
  void on_failover(BytesView device);
  LaneShadows& shadows() { return shadows_; }
  LaneJobs& jobs() { return jobs_; }

 private:
  LaneContext& context_;
  LaneParts& parts_;
  LaneShadows shadows_;
  LaneJobs jobs_;
};

}  // namespace naru::broker
