// broker/shard/shard_fleet.cpp
#include "broker/shard/shard_fleet.hpp"

#include <utility>
#include "broker/session/leader/lane_parts.hpp"

namespace naru::broker {

ShardFleet::ShardFleet(LaneContext& context, LaneParts& parts, Publisher& publisher)
    : fleet(context, parts.rows, parts.clients, parts.streams, parts.outboxes, parts.commands,
            publisher),
      firmware(context, parts.clients, parts.commands, fleet.replies()),
      shadows(context, parts.rows, fleet.states(), fleet.replies()),
      jobs(context, parts.clients, parts.commands, parts.outboxes, publisher, fleet.replies(),
           firmware),
      aws_iot(context, fleet.replies(), shadows, jobs),
      lorawan(context, parts.rows, parts.commands, parts.outboxes, publisher, fleet.presence(),
              fleet.states()),
      mappings(context, parts, fleet.presence()),
      uploads(context, fleet) {
  configure(context.settings.fleet);
}

void ShardFleet::configure(const FleetSettings& settings) {
  DeviceProtocols enabled;
  if (!settings.firmware_url.empty()) enabled.push_back(&firmware);
  if (settings.aws_iot) enabled.push_back(&aws_iot);
  if (settings.chirpstack) enabled.push_back(&lorawan);
  enabled.push_back(&mappings);  // A command can outlast the last mapping.
  fleet.connect({&firmware, &aws_iot, &lorawan, &mappings}, std::move(enabled));
}

}  // namespace naru::broker
