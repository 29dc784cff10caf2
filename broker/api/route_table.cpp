// broker/api/route_table.cpp
#include "broker/api/route_table.hpp"

#include <array>

#include <nlohmann/json.hpp>

#include "broker/api/access/token_routes.hpp"
#include "broker/api/alerts/alert_routes.hpp"
#include "broker/api/api.hpp"
#include "broker/api/bans/ban_routes.hpp"
#include "broker/api/ca/ca_routes.hpp"
#include "broker/api/call/list_pieces.hpp"
#include "broker/api/clients/client_routes.hpp"
#include "broker/api/clients/delivery_explanation.hpp"
#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/api/commands/command_routes.hpp"
#include "broker/api/devices/device_list.hpp"
#include "broker/api/devices/device_routes.hpp"
#include "broker/api/devices/unknown_names.hpp"
#include "broker/api/erasure/erasure_routes.hpp"
#include "broker/api/firmware/firmware_routes.hpp"
#include "broker/api/history/history_routes.hpp"
#include "broker/api/metrics/metric_routes.hpp"
#include "broker/api/records/record_routes.hpp"
#include "broker/api/sinks/sink_routes.hpp"
#include "broker/api/streams/stream_routes.hpp"
#include "broker/api/streams/unread_letters.hpp"
#include "broker/api/time_limit.hpp"
#include "broker/api/topics/topic_routes.hpp"
#include "broker/services/campaigns/rollout_calls.hpp"
#include "broker/services/commands/sender_calls.hpp"
#include "broker/services/devices/position_list.hpp"
#include "broker/services/devices/tag_calls.hpp"
#include "broker/services/metrics/metric_history.hpp"
#include "broker/services/streams/give_way_calls.hpp"
#include "broker/services/streams/stream_bytes.hpp"
#include "broker/services/streams/stream_starts.hpp"
#include "broker/session/leader/record_set.hpp"

namespace naru::broker {
namespace {

BytesView owner(const HttpRequest& request) { return request.path[2]; }
BytesView consumer(const HttpRequest& request) { return request.path[4]; }
BytesView in_query(const HttpRequest& request, BytesView name) {
  const auto found = request.query.find(name);
  return found != request.query.end() ? BytesView{found->second} : BytesView{};
}
BytesView client_asked(const HttpRequest& request) { return in_query(request, "client"); }
BytesView record_set(const HttpRequest& /*request*/) { return RecordSet::key; }
BytesView redriving(const HttpRequest& /*request*/) { return redriver; }
// Events come from the node that is asked.
BytesView reader(const HttpRequest& request) {
  return wants_events(request) ? BytesView{} : in_query(request, "consumer");
}

Answer join_pieces(Call call, HttpResponse first) {
  const RouteRow* const row = choose_route(call.request.method, call.request.path).row;
  return stream_pieces(std::move(call), std::move(first),
                       [row](Call piece) { return run_route(std::move(piece), row); });
}

// For a route that reads this node's copy of data which every node has.
Answer warn_of_old_copy(Call call, HttpResponse response) {
  const std::optional<ReplicationStatus> status = call.control->replication();
  if (status && !status->has_majority)
    response.warning = R"(299 naru "this node has no majority, so its copy may be out of date")";
  co_return response;
}

// Peers send several calls to this one route.
// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a route.
Answer answer_fleet_peer(Call call) {
  const Json request = parse_json(call.request.body).value_or(Json{});
  if (request.contains("find_names")) return answer_names_call(call.control, request);
  if (request.at("op") == "tags") return answer_tags_call(call.control, request);
  if (request.at("op") == "sender") return answer_sender_call(call.control, request);
  if (request.at("op") == "bytes") return answer_bytes_call(call.control, request);
  if (request.at("op") == "starts") return answer_starts_call(call.control, request);
  if (request.at("op") == "yield") return answer_yield_call(call.control, request);
  if (request.at("op") == "give_way") return answer_give_way_call(call.control, request);
  if (request.at("op") == "denial") return answer_denial_call(call.control, request);
  if (request.at("op") == "ban_count") return answer_ban_count_call(call.control, request);
  if (request.at("op") == "judge") return answer_judge_call(call.control, request);
  if (request.at("op") == "ticket") return answer_ticket_call(call.control, request);
  if (request.at("op") == "versions") return answer_versions_call(call.control, request);
  return answer_command_call(call.control, request);
}

// clang-format off
constexpr auto rows = std::to_array<RouteRow>({
  {"GET", "v1/status", get_status, Role::viewer,
   {"getStatus", "Show this node's status", "Status"}},
  {"GET", "v1/totals", get_totals, Role::viewer,
   {"getTotals", "Count the sessions, records and commands of all nodes", "Totals"}},
  {"GET", "v1/health/live", get_live, Role::none,
   {"getLiveness", "Check that the process runs", "Liveness"}, "accepting"},
  {"GET", "v1/health/ready", get_ready, Role::none,
   {"getReadiness", "Check that this node can serve clients", "Readiness", "", "200 503"}},
  {"GET", "v1/metrics", get_metrics, Role::viewer,
   {"getMetrics", "Read this node's metrics in the Prometheus text format", "text"}},
  {"GET", "v1/history", get_history, Role::viewer,
   {"getHistory", "Read the last hour of the cluster's traffic", "History"}, "since local",
   {.merge = merge_history}},
  {"GET", "v1/identity", get_identity, Role::viewer,
   {"getIdentity", "Show the caller's name and role", "Identity"}, "",
   {.times = &timeless, .suits_any_devices = true}},
  {"GET", "v1/openapi.json", get_openapi, Role::viewer,
   {"getOpenApi", "Read this document", "Object"}, "",
   {.times = &timeless, .suits_any_devices = true}},
  {"GET", "v1/nodes", list_nodes, Role::viewer,
   {"listNodes", "List the members of the cluster", "Nodes"}},
  {"DELETE", "v1/nodes/{number}", forget_node, Role::admin,
   {"forgetNode", "Remove a node permanently", "ForgottenNode"}, "force"},
  {"POST", "v1/nodes/{number}/retire", retire_node, Role::admin,
   {"retireNode", "Move everything off a running node, and then remove it", "Drain"}},
  {"GET", "v1/lanes/lost", list_lost_lanes, Role::viewer,
   {"listLostLanes", "List the lanes that have lost their replicas", "LostLanes"}},
  {"POST", "v1/lanes/lost/restart", restart_lost_lanes, Role::admin,
   {"restartLostLanes", "Restart those lanes without the lost data", "LostLanes"}},
  {"GET", "v1/lanes", list_lanes, Role::viewer,
   {"listLanes", "List the leader and replicas of each lane", "Lanes"}, "of"},
  {"GET", "v1/lanes/moves", get_moves, Role::viewer,
   {"getLaneMoves", "Show the progress of a move", "Move"}, "node"},
  {"POST", "v1/lanes/moves", move_lanes, Role::operate,
   {"moveLanes", "Move lanes to another node", "MoveStarted", "MoveRequest", "202"}},
  {"GET", "v1/drain", get_drain, Role::viewer,
   {"getDrain", "Show the progress of draining a node", "Drain"}, "node"},
  {"POST", "v1/drain", begin_drain, Role::operate,
   {"startDrain", "Start draining a node", "Drain", "", "202"}, "node rate force",
   {.effect = Effect::one_node}},
  {"DELETE", "v1/drain", end_drain, Role::operate,
   {"cancelDrain", "Cancel draining a node", "Drain", "", "202"}, "node",
   {.effect = Effect::one_node}},
  {"POST", "v1/balance", balance_clients, Role::operate,
   {"balanceClients", "Even out the connections of the nodes", "Balance"}, "rate dry_run"},
  {"GET", "v1/routes", list_routes, Role::viewer,
   {"listRoutes", "List the subscriptions of other nodes", "Routes"}, "limit after node topic"},
  {"POST", "v1/cluster", found_cluster, Role::admin,
   {"createCluster", "Form a cluster from this node", "Cluster", "", "201"}, "",
   {.effect = Effect::one_node}},
  {"POST", "v1/cluster/backup", post_backup, Role::admin,
   {"createClusterBackup", "Back up the whole cluster to a directory of this node", "Backup",
    "BackupRequest", "201"}},
  {"POST", "v1/cluster/upgrade", upgrade_cluster, Role::admin,
   {"upgradeCluster", "Turn replication on", "Upgrade", "", "200 202"}},
  {"GET", "v1/clients", list_clients, Role::viewer,
   {"listClients", "List connected clients and offline sessions", "Clients"},
   "limit after connected local", {.merge = merge_clients}},
  {"GET", "v1/clients/{client_id}", get_client, Role::viewer,
   {"getClient", "Show a client", "Client"}, "topic guest", {.key = owner}},
  {"GET", "v1/clients/{client_id}/ban", get_client_ban, Role::viewer,
   {"getClientBan", "Show the ban that keeps a client from connecting", "ClientBan"}, "",
   {.key = owner}},
  {"GET", "v1/clients/{client_id}/refusal", get_refusal, Role::viewer,
   {"getRefusal", "Show why a client was last refused", "LastRefusal"}, "local guest",
   {.key = owner}},
  {"GET", "v1/clients/{client_id}/flapping", get_flapping, Role::viewer,
   {"getFlapping", "Show a client's repeated takeovers and reconnects", "ClientFlapping"}, "",
   {.key = owner}},
  {"POST", "v1/clients/{client_id}/traces", start_trace, Role::admin,
   {"startTrace", "Start a trace of a client's packets on all nodes", "TracePage"},
   "duration_s payload_bytes"},
  {"GET", "v1/clients/{client_id}/traces/{id}", read_trace, Role::admin,
   {"readTrace", "Take the new lines of a trace", "TracePage"}},
  {"DELETE", "v1/clients/{client_id}/traces/{id}", stop_trace, Role::admin,
   {"stopTrace", "Stop a trace and take its last lines", "TracePage"}},
  {"DELETE", "v1/clients/{client_id}/connection", kick_client, Role::operate,
   {"disconnectClient", "Disconnect a client and keep its session", "Disconnected"}, "reason",
   {.key = owner}},
  {"DELETE", "v1/clients/{client_id}/session", end_session, Role::operate,
   {"deleteSession", "Delete the session of an offline client", "SessionDeleted"}, "",
   {.key = owner}},
  {"GET", "v1/bans", list_bans, Role::viewer,
   {"listBans", "List the bans that are in force", "Bans"}, "limit after",
   {.key = record_set}},
  {"PUT", "v1/bans/{ban_kind}/{value}", put_ban, Role::operate,
   {"putBan", "Ban a client id, a user or a range of addresses", "Ban", "BanRequest", "200 201"},
   "dry_run", {.key = record_set}},
  {"DELETE", "v1/bans/{ban_kind}/{value}", delete_ban, Role::operate,
   {"deleteBan", "End a ban", "BanDeleted"}, "",
   {.key = record_set}},
  {"GET", "v1/subscriptions", list_subscriptions, Role::viewer,
   {"listSubscriptions", "List subscriptions", "Subscriptions"},
   "limit after client filter topic local guest",
   {.key = client_asked, .merge = merge_subscriptions}},
  {"POST", "v1/publish", post_publish, Role::commander,
   {"publish", "Publish a message", "Published", "PublishRequest"}},
  {"GET", "v1/topics", watch_topics, Role::viewer,
   {"watchTopics", "Watch the active topics, as server-sent events", "TopicsEvent"}, "filter"},
  {"GET", "v1/retained", list_retained, Role::viewer,
   {"listRetained", "List retained messages", "RetainedPage"}, "limit after filter payloads",
   {.after = warn_of_old_copy}},
  {"DELETE", "v1/retained", clear_retained, Role::operate,
   {"deleteRetained", "Delete one page of retained messages", "RetainedPage"},
   "limit after filter"},
  {"GET", "v1/store", get_store, Role::admin,
   {"getStore", "Show the size and location of the store", "Store"}},
  {"POST", "v1/store/backup", post_backup, Role::admin,
   {"createBackup", "Write a backup to a directory of the server", "Backup", "BackupRequest",
    "201"}, "", {.effect = Effect::one_node}},
  {"GET", "v1/devices", list_devices, Role::viewer,
   {"listDevices", "List devices, online or not", "Devices"},
   "connected prefix search find near where tag signals sort limit after local",
   {.merge = merge_devices, .before = ask_for_pieces}},
  {"GET", "v1/unknown-names", list_unknown_names, Role::viewer,
   {"listUnknownNames", "Check a condition against the caller's devices", "UnknownNames"}, "where",
   {.suits_any_devices = true}},
  {"GET", "v1/positions", list_positions, Role::viewer,
   {"listPositions", "List the last positions of all devices", "Positions"},
   "find where tag after local", {.merge = merge_positions}},
  {"GET", "v1/devices/{device}", get_device, Role::viewer,
   {"getDevice", "Show the presence of a device", "Device"}, "",
   {.key = owner, .times = &device_times}},
  {"DELETE", "v1/devices/{device}", erase_device, Role::admin,
   {"eraseDevice", "Erase a device, or its records of a time range", "DeviceErased"},
   "from to all any_key",
   {.key = owner, .before = check_erasure}},
  {"GET", "v1/devices/{device}/tags", get_tags, Role::viewer,
   {"getTags", "Read the tags of a device", "Tags"}, "", {.key = owner, .checks_device = true}},
  {"PUT", "v1/devices/{device}/tags", change_tags, Role::commander,
   {"putTags", "Replace the tags of a device", "Tags", "TagsRequest"}, "",
   {.key = owner}},
  {"PATCH", "v1/devices/{device}/tags", change_tags, Role::commander,
   {"updateTags", "Set or delete some tags of a device", "Tags", "TagsRequest"}, "",
   {.key = owner}},
  {"POST", "v1/tags", import_tags, Role::commander,
   {"importTags", "Set the tags of many devices from CSV", "TagsImported", "csv"}, "dry_run",
   {.body = BodyKind::file}},
  {"GET", "v1/devices/{device}/history", get_device_history, Role::viewer,
   {"getDeviceHistory", "Read a device's signals between two times", "SignalHistory"},
   "signals from to order points stream exhaustive",
   {.key = owner, .times = &sample_times,
    .checks_device = true}},
  {"GET", "v1/devices/{device}/track", get_device_track, Role::viewer,
   {"getDeviceTrack", "Read a device's positions between two times", "Track"},
   "from to points format segments flags stream exhaustive",
   {.key = owner, .after = move_track_warnings, .times = &sample_times, .checks_device = true}},
  {"GET", "v1/devices/{device}/events", list_device_events, Role::viewer,
   {"listDeviceEvents", "List the alert events of a device", "AlertEvents"}, "from to limit after",
   {.key = owner, .times = &event_times,
    .checks_device = true}},
  {"GET", "v1/devices/{device}/trips", list_device_trips, Role::viewer,
   {"listDeviceTrips", "List the finished trips of a device", "Trips"}, "from to limit after",
   {.key = owner, .times = &trip_times,
    .checks_device = true}},
  {"GET", "v1/devices/{device}/distance", get_device_distance, Role::viewer,
   {"getDeviceDistance", "Compute how far a device has moved between two times", "Distance"},
   "from to trip stream exhaustive",
   {.key = owner, .times = &distance_times,
    .checks_device = true}},
  {"GET", "v1/devices/{device}/state", get_state, Role::viewer,
   {"getState", "Read the state of a device", "State"}, "", {.key = owner, .times = &state_times}},
  {"PATCH", "v1/devices/{device}/state", patch_state, Role::commander,
   {"updateState", "Merge values into the state of a device", "State", "StateRequest"}, "",
   {.key = owner}},
  {"DELETE", "v1/devices/{device}/state", delete_state, Role::operate,
   {"deleteState", "Delete the state of a device", "State"}, "", {.key = owner}},
  {"GET", "v1/devices/{device}/shadow", get_shadow, Role::viewer,
   {"getShadow", "Read an AWS IoT shadow", "Shadow"}, "shadow", {.key = owner}},
  {"POST", "v1/devices/{device}/shadow", update_shadow, Role::commander,
   {"updateShadow", "Update or create an AWS IoT shadow", "Shadow", "ShadowRequest"}, "shadow",
   {.key = owner, .takes_device_json = true}},
  {"DELETE", "v1/devices/{device}/shadow", delete_shadow, Role::operate,
   {"deleteShadow", "Delete an AWS IoT shadow", "Shadow"}, "shadow", {.key = owner}},
  {"GET", "v1/devices/{device}/shadows", list_shadows, Role::viewer,
   {"listShadows", "List the named shadows of a device", "Shadows"}, "", {.key = owner}},
  {"POST", "v1/devices/{device}/commands", post_command, Role::commander,
   {"sendCommand", "Send a command to a device", "Command", "CommandRequest", "200 201"}, "wait",
   {.key = owner, .before = prepare_command, .after = await_final_state,
    .commands = CommandUse::sends, .times = &sending_times,
    .reads_caller = true}},
  {"GET", "v1/devices/{device}/commands", list_commands, Role::viewer,
   {"listCommands", "List the commands of a device", "Commands"},
   "limit after state name group since", {.key = owner, .before = ask_for_pieces,
    .after = join_pieces, .times = &command_list_times, .checks_device = true}},
  {"GET", "v1/devices/{device}/commands/{id}", get_command, Role::viewer,
   {"getCommand", "Show a command, or wait for it to change", "Command"}, "wait version",
   {.key = owner, .times = &command_times, .own_id = 4, .reads_caller = true}},
  {"DELETE", "v1/devices/{device}/commands/{id}", cancel_command, Role::commander,
   {"cancelCommand", "Cancel a command", "Command"}, "",
   {.key = owner, .commands = CommandUse::cancels, .times = &cancelling_times, .own_id = 4,
    .reads_caller = true}},
  {"GET", "v1/commands", list_sender_commands, Role::viewer,
   {"listSenderCommands", "List the commands of one sender to all devices", "SenderCommands"},
   "sender token_id open limit after"},
  {"DELETE", "v1/commands", cancel_sender_commands, Role::commander,
   {"cancelSenderCommands", "Cancel the open commands and campaigns of one sender",
    "SenderCancelled"}, "sender token_id",
   {.key = record_set}},
  {"GET", "v1/held-commands", list_held_commands, Role::viewer,
   {"listHeldCommands", "List the commands that wait for an operator", "HeldCommands"}, "local",
   {.merge = merge_held_commands, .after = add_clock_warning}},
  {"POST", "v1/held-commands/release", release_held_commands, Role::operate,
   {"releaseHeldCommands", "Let all held commands reach their devices", "HeldCommands"},
   "local now", {.after = add_clock_warning, .effect = Effect::held_commands}},
  {"POST", "v1/held-commands/cancel", cancel_held_commands, Role::operate,
   {"cancelHeldCommands", "Cancel all held commands", "HeldCommands"}, "local",
   {.effect = Effect::held_commands}},
  {"POST", "v1/campaigns", post_campaign, Role::commander,
   {"createCampaign", "Send a command to many devices", "Campaign", "CampaignRequest", "200 201"},
   "", {.key = record_set, .before = screen_campaign, .commands = CommandUse::starts_campaign, .reads_caller = true,
        .body = BodyKind::file}},
  {"GET", "v1/campaigns", list_campaigns, Role::viewer,
   {"listCampaigns", "List campaigns", "Campaigns"}, "", {.key = record_set}},
  {"GET", "v1/campaigns/{id}", get_campaign, Role::viewer,
   {"getCampaign", "Show a campaign and its totals", "Campaign"}, "",
   {.key = record_set, .own_id = 2, .reads_caller = true}},
  {"DELETE", "v1/campaigns/{id}", cancel_campaign, Role::commander,
   {"cancelCampaign", "Cancel a campaign", "Campaign"}, "",
   {.key = record_set, .commands = CommandUse::cancels, .own_id = 2, .reads_caller = true}},
  {"GET", "v1/campaigns/{id}/results", list_campaign_results, Role::viewer,
   {"listCampaignResults", "List a campaign's result for each device", "CampaignResults"},
   "limit after state health", {.key = record_set, .own_id = 2, .reads_caller = true}},
  {"POST", "v1/campaigns/{id}/pause", pause_campaign, Role::commander,
   {"pauseCampaign", "Pause a campaign with stages", "Campaign"}, "",
   {.key = record_set, .own_id = 2, .reads_caller = true}},
  {"POST", "v1/campaigns/{id}/resume", resume_campaign, Role::commander,
   {"resumeCampaign", "Resume a paused campaign", "Campaign"}, "",
   {.key = record_set, .own_id = 2, .reads_caller = true}},
  {"GET", "v1/firmware", list_firmware, Role::viewer,
   {"listFirmware", "List the firmware files", "FirmwareFiles"}, "",
   {.key = record_set}},
  {"PUT", "v1/firmware/{name}/{version}", put_firmware, Role::admin,
   {"putFirmware", "Add a firmware file", "FirmwareFile", "binary", "200 201"}, "",
   {.body = BodyKind::streamed}},
  {"DELETE", "v1/firmware/{name}/{version}", delete_firmware, Role::admin,
   {"deleteFirmware", "Delete a firmware file", "FirmwareFile"}, "",
   {.key = record_set}},
  {"GET", "v1/firmware-versions", count_firmware_versions, Role::viewer,
   {"countFirmwareVersions", "Count the devices by their reported version", "FirmwareVersions"},
   "field"},
  {"GET", "v1/alerts", list_alert_definitions, Role::viewer,
   {"listAlerts", "List the definitions of alerts", "AlertDefinitions"}, "",
   {.after = warn_of_old_copy}},
  {"GET", "v1/alerts/{name}", get_definition, Role::viewer,
   {"getAlert", "Show an alert that was defined through the API", "AlertDefinition"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/alerts/{name}", put_definition, Role::operate,
   {"putAlert", "Create or replace an alert", "AlertDefinition", "AlertRequest", "200 201"},
   "if_version",
   {.key = record_set}},
  {"DELETE", "v1/alerts/{name}", delete_definition, Role::operate,
   {"deleteAlert", "Delete an alert", "Deleted"}, "", {.key = record_set}},
  {"GET", "v1/trips", list_alert_definitions, Role::viewer,
   {"listTrips", "List the definitions of trips", "TripDefinitions"}, "",
   {.after = warn_of_old_copy}},
  {"GET", "v1/trips/{name}", get_definition, Role::viewer,
   {"getTrip", "Show a kind of trip that was defined through the API", "TripDefinition"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/trips/{name}", put_definition, Role::operate,
   {"putTrip", "Create or replace a kind of trip", "TripDefinition", "TripRequest", "200 201"},
   "if_version",
   {.key = record_set}},
  {"DELETE", "v1/trips/{name}", delete_definition, Role::operate,
   {"deleteTrip", "Delete a kind of trip", "Deleted"}, "", {.key = record_set}},
  {"GET", "v1/zones", list_alert_definitions, Role::viewer,
   {"listZones", "List the definitions of zones", "ZoneDefinitions"}, "",
   {.after = warn_of_old_copy}},
  {"GET", "v1/zones/{name}", get_definition, Role::viewer,
   {"getZone", "Show a zone that was defined through the API", "ZoneDefinition"},
   "with_version", {.key = record_set, .after = unpack_zone_answer}},
  {"PUT", "v1/zones/{name}", put_zone, Role::operate,
   {"putZone", "Create or replace a zone", "ZoneDefinition", "ZoneRequest", "200 201"},
   "if_version", {.after = unpack_zone_answer, .body = BodyKind::file}},
  {"DELETE", "v1/zones/{name}", delete_definition, Role::operate,
   {"deleteZone", "Delete a zone", "Deleted"}, "", {.key = record_set}},
  {"GET", "v1/zone-shapes", list_zone_shapes, Role::viewer,
   {"listZoneShapes", "Read the shapes of all zones, for a map", "ZoneShapes"}, "bbox limit",
   {.after = warn_of_old_copy}},
  {"GET", "v1/open-alerts", list_open_alerts, Role::viewer,
   {"listOpenAlerts", "List the alerts that are raised", "OpenAlerts"},
   "alert device acknowledged sort limit after local pattern",
   {.merge = merge_open_alerts, .before = scope_to_granted_devices,
    .suits_any_devices = true}},
  {"GET", "v1/open-trips", list_open_trips, Role::viewer,
   {"listOpenTrips", "List the trips that are in progress", "OpenTrips"},
   "trip device limit after local pattern",
   {.merge = merge_open_trips, .before = scope_to_granted_devices,
    .suits_any_devices = true}},
  {"POST", "v1/devices/{device}/trips/{trip}/end", end_open_trip, Role::commander,
   {"endTrip", "End a trip that is in progress", "Trip"}, "",
   {.key = owner}},
  {"POST", "v1/devices/{device}/alerts/{alert}/acknowledge", acknowledge_alert, Role::commander,
   {"acknowledgeAlert", "Acknowledge an open alert", "OpenAlert"}, "",
   {.key = owner, .before = name_acknowledger}},
  {"POST", "v1/alert-trials", try_alert, Role::operate,
   {"tryAlert", "Try an alert on a stream's stored records", "AlertTrial", "AlertTrialRequest"}, "",
   {.effect = Effect::nothing}},
  {"GET", "v1/users", list_definitions, Role::admin,
   {"listUsers", "List the MQTT users that were defined through the API", "Users"}, "limit after",
   {.key = record_set}},
  {"GET", "v1/users/{name}", get_definition, Role::admin,
   {"getUser", "Show an MQTT user that was defined through the API", "User"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/users/{name}", put_definition, Role::admin,
   {"putUser", "Create or replace an MQTT user", "User", "UserRequest", "200 201"},
   "if_version", {.key = record_set}},
  {"DELETE", "v1/users/{name}", delete_definition, Role::admin,
   {"deleteUser", "Delete an MQTT user", "Deleted"}, "", {.key = record_set}},
  {"GET", "v1/acl", list_definitions, Role::admin,
   {"listAclEntries", "List the ACL entries that were defined through the API", "AclEntries"},
   "limit after", {.key = record_set}},
  {"GET", "v1/acl/{name}", get_definition, Role::admin,
   {"getAclEntry", "Show an ACL entry that was defined through the API", "AclEntry"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/acl/{name}", put_definition, Role::admin,
   {"putAclEntry", "Create or replace an ACL entry", "AclEntry", "AclEntryRequest", "200 201"},
   "if_version", {.key = record_set}},
  {"DELETE", "v1/acl/{name}", delete_definition, Role::admin,
   {"deleteAclEntry", "Delete an ACL entry", "Deleted"}, "", {.key = record_set}},
  {"GET", "v1/mappings", list_definitions, Role::admin,
   {"listMappings", "List the mappings that were defined through the API", "Mappings"},
   "limit after", {.key = record_set}},
  {"GET", "v1/mappings/{name}", get_definition, Role::admin,
   {"getMapping", "Show a mapping that was defined through the API", "Mapping"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/mappings/{name}", put_definition, Role::admin,
   {"putMapping", "Create or replace a mapping", "Mapping", "MappingRequest", "200 201"},
   "if_version", {.key = record_set}},
  {"DELETE", "v1/mappings/{name}", delete_definition, Role::admin,
   {"deleteMapping", "Delete a mapping", "Deleted"}, "", {.key = record_set}},
  {"POST", "v1/config/reload", reload_configuration, Role::admin,
   {"reloadConfiguration", "Reload this node's configuration files", "Reloaded"}, "",
   {.effect = Effect::one_node}},
  {"GET", "v1/config/message-expiry", list_default_expiries, Role::viewer,
   {"listDefaultExpiries", "List this node's default message expiries", "DefaultExpiries"},
   "topic"},
  {"GET", "v1/rules", list_rules, Role::viewer,
   {"listRules", "List rules", "Rules"}, "local", {.merge = merge_rules}},
  {"GET", "v1/rules/{rule}", get_definition, Role::viewer,
   {"getRule", "Show a rule that was defined through the API", "RuleDefinition"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/rules/{rule}", put_definition, Role::operate,
   {"putRule", "Create or replace a rule", "RuleDefinition", "RuleRequest", "200 201"},
   "if_version",
   {.key = record_set}},
  {"DELETE", "v1/rules/{rule}", delete_definition, Role::operate,
   {"deleteRule", "Delete a rule", "Deleted"}, "", {.key = record_set}},
  {"POST", "v1/rules/{rule}/test", test_rule, Role::operate,
   {"testRule", "Try a rule on a sample message", "RuleVerdict", "RuleTestRequest"}, "",
   {.effect = Effect::nothing}},
  {"POST", "v1/rules/{rule}/enable", enable_rule, Role::operate,
   {"enableRule", "Enable a rule", "RuleSwitch"}, "local changed_at"},
  {"POST", "v1/rules/{rule}/disable", disable_rule, Role::operate,
   {"disableRule", "Disable a rule", "RuleSwitch"}, "local changed_at"},
  {"GET", "v1/streams", list_streams, Role::viewer,
   {"listStreams", "List streams", "Streams"}, "local", {.merge = merge_streams}},
  {"GET", "v1/streams/{stream}", get_definition, Role::viewer,
   {"getStream", "Show a stream that was defined through the API", "StreamDefinition"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/streams/{stream}", put_stream, Role::operate,
   {"putStream", "Create or replace a stream", "StreamDefinition", "StreamRequest", "200 201"},
   "if_version", {.key = record_set}},
  {"DELETE", "v1/streams/{stream}", delete_definition, Role::operate,
   {"deleteStream", "Delete a stream and its records", "Deleted"}, "",
   {.key = record_set, .after = clear_deleted_stream}},
  {"GET", "v1/streams/{stream}/lanes", list_stream_lanes, Role::viewer,
   {"listStreamLanes", "List a stream's offsets in this node's lanes", "StreamLanes"},
   "since local"},
  {"GET", "v1/streams/{stream}/records", read_records, Role::viewer,
   {"readStream", "Read records, as a page or as server-sent events", "RecordPage", "", "200",
    "Record"}, "from to until consumer key limit wait messages local",
   {.key = reader, .reads_caller = true}},
  {"DELETE", "v1/streams/{stream}/records", clear_stream, Role::operate,
   {"clearStream", "Delete all records of a stream", "StreamCleared"}, "local",
   {.after = mark_cleared_letters}},
  {"POST", "v1/streams/{stream}/redrive", redrive_letters, Role::operate,
   {"redrive", "Reprocess one batch of dead letters", "Redriven", "RedriveRequest"}, "local",
   {.key = redriving, .reads_caller = true}},
  {"GET", "v1/streams/{stream}/consumers", list_consumers, Role::viewer,
   {"listConsumers", "List the consumers of a stream", "Consumers"}, "local",
   {.before = ask_for_pieces, .after = join_pieces}},
  {"PUT", "v1/streams/{stream}/consumers/{consumer}", put_consumer, Role::commander,
   {"commitConsumer", "Store the position of a consumer", "Consumer", "ConsumerRequest"}, "local",
   {.key = consumer}},
  {"DELETE", "v1/streams/{stream}/consumers/{consumer}", forget_consumer, Role::operate,
   {"deleteConsumer", "Delete the position of a consumer", "Consumer"}, "", {.key = consumer}},
  {"GET", "v1/records/{kind}", list_records, Role::admin,
   {"listRecords", "List the records of a kind in the record set", "Entries"}, "limit after",
   {.key = record_set}},
  {"GET", "v1/records/{kind}/{name}", get_record, Role::admin,
   {"getRecord", "Read a record of the record set", "Entry"}, "", {.key = record_set}},
  {"PUT", "v1/records/{kind}/{name}", put_record, Role::admin,
   {"putRecord", "Write a record of the record set", "Entry", "EntryRequest"}, "if_version",
   {.key = record_set, .audit = AuditedBody::never}},
  {"DELETE", "v1/records/{kind}/{name}", delete_record, Role::admin,
   {"deleteRecord", "Delete a record of the record set", "Entry"}, "if_version",
   {.key = record_set}},
  {"GET", "v1/tokens", list_tokens, Role::admin,
   {"listTokens", "List API tokens", "Tokens"}, "limit after", {.key = record_set}},
  {"POST", "v1/tokens", create_token, Role::admin,
   {"createToken", "Create an API token", "NewToken", "TokenRequest", "201"}, "",
   {.key = record_set}},
  {"DELETE", "v1/tokens/{name}", revoke_token, Role::admin,
   {"revokeToken", "Revoke an API token, and cancel its open commands", "TokenRevoked"},
   "keep_commands", {.key = record_set}},
  {"GET", "v1/ca/certificates", list_certificates, Role::viewer,
   {"listCertificates", "List the certificates of the device CA", "Certificates"},
   "name expires_within_s limit after",
   {.after = warn_of_old_copy}},
  {"POST", "v1/ca/identities/{name}/certificates", issue_certificate, Role::admin,
   {"issueCertificate", "Issue or import a certificate for a device or claim", "Certificate",
    "CertificateRequest", "201"}, "", {.key = record_set}},
  {"DELETE", "v1/ca/identities/{name}/certificates", revoke_certificates, Role::admin,
   {"revokeCertificates", "Revoke all certificates and the token of a name", "CertificatesRevoked"},
   "", {.key = record_set}},
  {"DELETE", "v1/ca/identities/{name}/certificates/{id}", revoke_certificates, Role::admin,
   {"revokeCertificate", "Revoke one certificate", "CertificatesRevoked"}, "", {.key = record_set}},
  {"POST", "v1/ca/identities/{name}/token", create_enrollment_token, Role::admin,
   {"createEnrollmentToken", "Create a one-time token for a device", "EnrollmentToken",
    "EnrollmentTokenRequest", "201"}, "", {.key = record_set}},
  {"DELETE", "v1/ca/identities/{name}", remove_identity, Role::admin,
   {"removeIdentity", "Remove a device or claim from the device CA", "Deleted"}, "",
   {.key = record_set}},
  {"GET", "v1/ca/templates", list_templates, Role::admin,
   {"listTemplates", "List provisioning templates", "Templates"}, "limit after with_version",
   {.key = record_set}},
  {"PUT", "v1/ca/templates/{name}", put_template, Role::admin,
   {"putTemplate", "Create or replace a provisioning template", "Template", "Template"},
   "if_version", {.key = record_set}},
  {"DELETE", "v1/ca/templates/{name}", delete_template, Role::admin,
   {"deleteTemplate", "Delete a provisioning template", "Deleted"}, "", {.key = record_set}},
  {"GET", "v1/sinks", list_sinks, Role::viewer,
   {"listSinks", "List sinks and sources", "Sinks"}, "local", {.merge = merge_sinks}},
  {"GET", "v1/sink-options", get_sink_options, Role::admin,
   {"getSinkOptions", "List the options, hosts and secret names for defining a sink",
   "SinkOptions"}},
  {"GET", "v1/sinks/{sink}", get_definition, Role::admin,
   {"getSink", "Show a sink that was defined through the API", "SinkDefinition"},
   "with_version", {.key = record_set}},
  {"PUT", "v1/sinks/{sink}", put_definition, Role::admin,
   {"putSink", "Create or replace a sink", "SinkDefinition", "SinkRequest", "200 201"},
   "if_version",
   {.key = record_set,
    .audit = AuditedBody::if_accepted}},
  {"DELETE", "v1/sinks/{sink}", delete_definition, Role::admin,
   {"deleteSink", "Delete a sink", "Deleted"}, "", {.key = record_set}},
  {"POST", "v1/sinks/{sink}/test", test_sink, Role::operate,
   {"testSink", "Check a sink's address, credentials and permissions", "SinkTest"}, "",
   {.effect = Effect::nothing}},
  {"POST", "v1/sinks/{sink}/pause", pause_sink, Role::operate,
   {"pauseSink", "Pause a sink", "SinkSwitch"}, "local"},
  {"POST", "v1/sinks/{sink}/resume", resume_sink, Role::operate,
   {"resumeSink", "Resume a sink", "SinkSwitch"}, "local"},
  {"POST", "v1/sinks/{sink}/rewind", rewind_sink, Role::operate,
   {"rewindSink", "Send a sink's records again from a time", "SinkRewind"}, "to dry_run"},
  {"GET", "v1/internal/records", list_record_changes, Role::peer, {}, "since"},
  {"POST", "v1/internal/records/refresh", refresh_records, Role::peer, {}},
  {"POST", "v1/internal/ca/enroll", enroll_device, Role::peer, {}, "", {.key = record_set}},
  {"POST", "v1/internal/sink-pauses/{sink}", store_sink_pause, Role::peer, {}, "",
   {.key = record_set}},
  {"PUT", "v1/internal/flapping-bans/{client_id}", store_flapping_ban, Role::peer, {}, "",
   {.key = record_set}},
  {"PUT", "v1/internal/logouts/{id}", store_logout, Role::peer, {}, "", {.key = record_set}},
  {"POST", "v1/internal/balance", answer_balance_peer, Role::peer, {}},
  {"POST", "v1/internal/traces/{client_id}/{id}", answer_trace_peer, Role::peer, {},
   "step remaining_ms payload_bytes"},
  {"POST", "v1/internal/backup", answer_backup_peer, Role::peer, {}},
  {"POST", "v1/internal/erasures", answer_erasure_peer, Role::peer, {}},
  {"PUT", "v1/internal/firmware", store_firmware_record, Role::peer, {}, "", {.key = record_set}},
  {"POST", "v1/internal/fleet", answer_fleet_peer, Role::peer, {}},
});
// clang-format on

bool fits(BytesView pattern, const std::vector<Bytes>& path) {
  for (std::size_t i = 0; i < path.size(); ++i) {
    const std::size_t slash = pattern.find('/');
    const BytesView wanted = pattern.substr(0, slash);
    if (wanted.starts_with('{') ? path[i].empty() : path[i] != wanted) return false;
    if (slash == BytesView::npos) return i + 1 == path.size();
    pattern.remove_prefix(slash + 1);
  }
  return false;
}

}  // namespace

bool RouteRow::names_device() const { return policy.key == owner; }

std::span<const RouteRow> route_table() { return rows; }

RouteChoice choose_route(BytesView method, const std::vector<Bytes>& path) {
  RouteChoice choice;
  for (const RouteRow& row : rows) {
    if (!fits(row.pattern, path)) continue;
    if (row.method == method) return {&row, {}};
    if (row.role == Role::peer) continue;
    if (!choice.allow.empty()) choice.allow += ", ";
    choice.allow += row.method;
  }
  return choice;
}

}  // namespace naru::broker
