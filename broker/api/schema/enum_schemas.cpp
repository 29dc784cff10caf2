// broker/api/schema/enum_schemas.cpp
#include "broker/api/schema/schema_tables.hpp"
#include "broker/config/sink_config.hpp"
#include "broker/fleet/device/presence_row.hpp"
#include "broker/session/command/campaign_row.hpp"
#include "broker/session/command/command_reason.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {
namespace {

Bytes command_state_words() {
  Bytes words;
  for (std::size_t state = 0; state < command_state_count; ++state)
    words.append(" ").append(name(static_cast<CommandState>(state)));
  return words;
}

Bytes command_reason_words() {
  Bytes words;
  for (std::size_t reason = 1; reason < command_reason_count; ++reason)
    words.append(" ").append(name(static_cast<CommandReason>(reason)));
  return words;
}

// A client's entry has `unspecified_error` where a device's has `connection_lost`.
Bytes disconnect_reason_words() {
  Bytes words = "unknown unspecified_error";
  for (unsigned code = 0; code <= 0xff; ++code) {
    const BytesView reason = disconnect_reason_name(static_cast<std::uint8_t>(code));
    if (reason != "unknown") words.append(" ").append(reason);
  }
  return words;
}

Bytes sink_kind_words() {
  Bytes words;
  for (const SinkKindRow& kind : sink_kinds()) words.append(" ").append(kind.name);
  return words;
}

}  // namespace

// clang-format off
std::vector<EnumSchema> enum_schemas() {
  return {
    {"Role", "viewer commander operator admin", "A caller's role. Each includes those before it."},
    {"AclAccess", "read write readwrite deny", "The permission that an ACL entry gives or denies"},
    {"BanKind", "client user address", "What a ban matches: a client id, a user name, or a range of addresses"},
    {"CertificateState", "valid expired revoked", "Only a `valid` certificate can connect"},
    {"Health", "green red", "`red` while there are problems"},
    {"ClusterHealth", "healthy rebalancing degraded outage",
     "`healthy`: the cluster has settled. "
"`rebalancing`: replicas or leaders have yet to move. `degraded`: all lanes serve, but a member is "
     "unreachable or there are too few. `outage`: some lanes do not serve."},
    {"MemberState", "self alive suspect dead left unknown",
     "`self` is the responding node. `unknown`: not heard from since that node started."},
    {"MoveStep", "resting offering copying holding closing flushing loading asking",
     "The step of a lane move; `resting` without one. Replicated lanes move only by `copying`."},
    {"ListenerProtocol", "http_api http_firmware", "Present only for an HTTP listener"},
    {"Protocol", "3.1 3.1.1 5.0 lorawan", "The MQTT version, or `lorawan`"},
    {"DisconnectReason", disconnect_reason_words(),
     "`connection_lost`: closed without DISCONNECT. `node_down`: the node stopped or was cut off. "
     "The others name MQTT 5 reason codes."},
    {"PresenceChange", "connected disconnected", "Whether a connection began or ended"},
    {"DeviceOrder", "id last_seen queued bytes_today bytes_month", "The order of the device list"},
    {"OpenAlertOrder", "device inbox", "`inbox`: the unacknowledged ones first, and of each kind the newest"},
    {"CommandState", command_state_words(),
     "`queued`: stored. `sent`: published. `delivered`: acknowledged by PUBACK. `accepted` and "
     "`running` are the device's reports of progress. All other states are final."},
    {"CommandReason", command_reason_words(),
     "Why a command waits, or why the broker has ended it. Absent if nothing delays the command, "
     "or if its device has reported the final state."},
    {"OfflineChoice", "notify wait fail",
     "`notify`: wait, and make the event `undelivered` if the command is not arriving; the default. "
     "`wait`: wait without that event; the default in a campaign. `fail`: reject the command at "
     "once if its device is offline."},
    {"HoldReason", "clock restore", "A wrong clock, or a restore from a backup or another loss of data"},
    {"CampaignState", "preparing scheduled running paused held completed cancelled aborted",
     "`preparing`: storing its devices. `scheduled`: waiting for `start_at`. `held`: waiting for "
     "an operator after a restore. `completed`, `cancelled` and `aborted` are final."},
    {"RolloutHealth",
     "pending offline in_progress unconfirmed healthy unhealthy silent failed skipped",
     "How far a campaign with stages has come on a device"},
    {"CampaignResultState", "pending erased" + command_state_words(),
     "The state of a device's command; `pending` if the campaign has not created it; `erased` if "
     "an erasure or the retention of commands has removed it"},
    {"DeadLetterReason",
     "key_missing not_json key_too_long too_many_keys wrong_type not_split refused no_topic",
     "`refused` and `no_topic` come from a sink, and the others from a rule"},
    {"AlertChange", "raised cleared", "The two alternate for each alert and device. Late events come in pairs. In the stream, the last event is the present state."},
    {"ErasureRemainderKind",
     "retained_messages undated_records undated_results unsearched_streams state_values commands "
     "tags other_keys topic_keys session queues copies",
     "The last five are places that an erasure does not search"},
    {"AlertClearReason", "definition_changed state_deleted device_erased gap_ended",
     "The cause of a change that no report has caused"},
    {"TripEndReason", "stopped silence no_fix tags_changed requested definition_changed state_deleted rolled_back range_ended",
     "Why a trip has ended"},
    {"DistanceSource", "positions odometer", "What a trip's distance was measured by; null if the distance is unknown"},
    {"DistanceStatus", "complete waiting cut", "`complete` if the reports leave less than 500 m or 1% unmeasured; `waiting` until an upload achieves that; `cut` if retention, an erasure or a restore has deleted data of the range"},
    {"DefinitionSource", "file api", "In a list: the configuration file or the API"},
    {"GeoJsonType", "FeatureCollection Feature Point LineString Polygon MultiPolygon",
     "A type of RFC 7946"},
    {"TimeOrder", "asc desc", "Oldest first, or newest first"},
    {"TrackFormat", "geojson gpx csv", "The file format of a track"},
    {"DiskUserKind", "stream offline_session other_queues",
     "`other_queues`: all queues that are not listed by name"},
    {"SinkKindName", sink_kind_words(), "The kind of system that a sink or source connects to"},
    {"SinkState", "connecting delivering stalled paused",
     "`stalled`: delivery fails and is retried. `paused`: stopped by an operator."},
    {"SourceState", "connecting receiving stalled", "`stalled`: reading fails and is retried"},
  };
}
// clang-format on

}  // namespace naru::broker
