// broker/shard/shard_fleet.hpp
//
// ShardFleet builds the fleet and the device protocols of a shard on top of its lane leader. It is
// the one place that lists the protocols.
//
// No IO. Used on one shard. Owned by ShardCore.
#pragma once

#include "broker/fleet/aws_iot/lane_aws_iot.hpp"
#include "broker/fleet/erasure/upload_screen.hpp"
#include "broker/fleet/firmware/lane_firmware.hpp"
#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/fleet/lorawan/lane_lorawan.hpp"
#include "broker/fleet/mapping/lane_mappings.hpp"

namespace naru::broker {

struct LaneParts;

struct ShardFleet {
  ShardFleet(LaneContext& context, LaneParts& parts, Publisher& publisher);
  // Connects the protocols that these settings enable.
  void configure(const FleetSettings& settings);

  LaneFleet fleet;
  LaneFirmware firmware;
  LaneShadows shadows;
  LaneJobs jobs;
  LaneAwsIot aws_iot;
  LaneLorawan lorawan;
  LaneMappings mappings;
  UploadScreen uploads;
};

}  // namespace naru::broker
