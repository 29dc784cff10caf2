// broker/session/context/fleet_settings.hpp
//
// FleetSettings are the options of presence, device state and commands, as a shard needs them.
//
// No IO. A value, part of ShardSettings; a reload replaces it.
#pragma once

#include <memory>
#include <vector>

#include "broker/auth/command_signer.hpp"
#include "broker/auth/device_credentials.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class AlertSet;
class MappingSet;
class ZoneSet;
struct CommandGrants;
struct ResultTopic;

// Where the events of alerts and trips go.
struct AlertStreams {
  Bytes alerts, trips;           // Each is empty if the stream is not defined.
  bool reserves_topics = false;  // Set while an alert is defined, which owns $events/alerts.
};

struct FleetSettings {
  std::size_t devices_per_lane = 0;  // 0 turns presence and device state off.
  WallMillis device_retention = 0;
  Bytes presence_stream, command_stream;        // Empty if the stream is not defined.
  WallMillis last_run_until = 0;                // The last time that the previous run has stored.
  std::shared_ptr<const CommandSigner> signer;  // Null if commands are not signed.
  bool commands = true;
  // These never change while narud runs.
  bool aws_iot = false;
  bool chirpstack = false;
  std::shared_ptr<const DeviceCredentials> credentials{};  // Null without a device CA.
  std::vector<Bytes> client_id_suffixes{};

  std::shared_ptr<const AlertSet> alerts{};  // Null if no alert and no trip is defined.
  std::shared_ptr<const ZoneSet> zones{};    // Null if no zone is defined.
  AlertStreams streams{};
  std::shared_ptr<const CommandGrants> command_grants{};  // Null without a grant.
  // Both are null without a mapping. The second has what a front needs of the first.
  std::shared_ptr<const MappingSet> mappings{};
  std::shared_ptr<const std::vector<ResultTopic>> result_topics{};
  // Cleared while a starting node may lack definitions that were made through the API. An unknown
  // alert then does not count as deleted.
  bool are_definitions_confirmed = true;
  // These never change while narud runs. The URL is empty if firmware is not served.
  Bytes firmware_url{};
  bool fills_job_urls = false;
  std::uint64_t max_devices = 0;  // For refusals. devices_per_lane enforces it.
  WallMillis refused_until = 0;   // See LastRun::refused_until.
};

}  // namespace naru::broker
