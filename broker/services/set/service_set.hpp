// broker/services/set/service_set.hpp
//
// ServiceSet is how a route reaches the services, through Call::services.
//
// Used on shard 0. The services outlive every call.
#pragma once

#include <functional>

#include "storage/base/bytes.hpp"

namespace naru::broker {

class AuditLog;
class BackupSchedule;
class CampaignRunner;
class DecisionShipper;
class DeviceRegistry;
class FirmwareFiles;
class MetricHistory;

// Returns a socket to this broker for a local MQTT client with this id and user name, or -1.
using LocalConnect = std::function<int(const Bytes& client_id, const Bytes& user)>;

struct ServiceSet {
  AuditLog* audit = nullptr;
  CampaignRunner* campaigns = nullptr;
  const MetricHistory* history = nullptr;
  const LocalConnect* connect = nullptr;
  const DeviceRegistry* registry = nullptr;  // Null without a device CA.
  FirmwareFiles* firmware = nullptr;         // Null without firmware_url.
  BackupSchedule* backups = nullptr;         // Null without the section `backup`.
  DecisionShipper* decisions = nullptr;      // Null unless that section has a key.
};

}  // namespace naru::broker
