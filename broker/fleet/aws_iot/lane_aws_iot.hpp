// broker/fleet/aws_iot/lane_aws_iot.hpp
//
// LaneAwsIot is AWS IoT Core as a device protocol. It gives each request under $aws, and each event
// of the leader, to the shadows or the jobs.
//
// No IO. Used on one shard. Owned by ShardFleet.
#pragma once

#include "broker/fleet/aws_iot/lane_jobs.hpp"
#include "broker/fleet/aws_iot/lane_shadows.hpp"

namespace naru::broker {

class LaneAwsIot final : public DeviceProtocol {
 public:
  LaneAwsIot(LaneContext& context, DeviceReplies& replies, LaneShadows& shadows, LaneJobs& jobs)
      : context_(context), replies_(replies), shadows_(shadows), jobs_(jobs) {}

  bool serve(const hop::StreamAppend& append) override;
  std::optional<Event> describe_presence(BytesView device, const PresenceRow& row) const override;
  void add_instructions(LaneState& lane, BytesView device,
                        std::vector<DeviceReplies::Reply>& instructions) override;
  bool watches_state(BytesView device) override;
  bool streams_state(BytesView device) override;
  void on_state_written(BytesView device, const DeviceState* previous, const DeviceState& current,
                        bool has_new_delta, UnitDraft& unit) override;

  void on_resumed(BytesView device) override;
  void on_command_written(LaneState& lane, const CommandRow& command, UnitDraft& unit) override;
  void on_command_settled(LaneState& lane, const CommandRow& command, bool has_failed) override;
  void on_command_released(LaneState& lane, BytesView device) override {
    jobs_.repeat_notices(lane, device);
  }
  // A job that has gone beyond `queued` stays a job. A new command has no step yet.
  bool claims(const CommandRow& command) const override {
    return command.name.starts_with(job_only_prefix) ||
           (!command.steps.empty() && state_of(command) != CommandState::queued &&
            jobs_.is_job(command));
  }
  bool is_unacknowledged(const CommandRow& command) const override {
    return state_of(command) == CommandState::delivered && jobs_.is_job(command);
  }

 private:
  LaneContext& context_;
  DeviceReplies& replies_;
  LaneShadows& shadows_;
  LaneJobs& jobs_;
};

}  // namespace naru::broker
