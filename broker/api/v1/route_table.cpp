// broker/api/v1/route_table.cpp
#include "broker/api/v1/route_table.hpp"

#include <array>

#include "broker/api/fleet/device_list.hpp"
#include "broker/api/fleet/position_list.hpp"
#include "broker/api/metrics/metric_history.hpp"
#include "broker/api/query/stream_events.hpp"
#include "broker/api/v1/list_pieces.hpp"

namespace naru::broker {
namespace {

BytesView owner(const HttpRequest& request) { return request.path[2]; }
BytesView consumer(const HttpRequest& request) { return request.path[4]; }
BytesView in_query(const HttpRequest& request, BytesView name) {
  const auto found = request.query.find(name);
  return found != request.query.end() ? BytesView{found->second} : BytesView{};
}
BytesView client_asked(const HttpRequest& request) { return in_query(request, "client"); }
BytesView redriving(const HttpRequest& /*request*/) { return redriver; }
// Events come from the node that is asked.
BytesView reader(const HttpRequest& request) {
  return wants_events(request) ? BytesView{} : in_query(request, "consumer");
}

// clang-format off
constexpr auto rows = std::to_array<RouteRow>({
  {"GET", "v1/status", get_status, Role::viewer,
   {"getStatus", "Show this node's status", "Status"}},
  {"GET", "v1/health/live", get_live, Role::none,
   {"getLiveness", "Check that the process runs", "Liveness"}},
  {"GET", "v1/health/ready", get_ready, Role::none,
   {"getReadiness", "Check that this node can serve clients", "Readiness"}},
  {"GET", "v1/metrics", get_metrics, Role::viewer,
   {"getMetrics", "Read this node's metrics in the Prometheus text format", "text"}},
  {"GET", "v1/history", get_history, Role::viewer,
   {"getHistory", "Read the last hour of the cluster's traffic", "History"},
   "since local", nullptr, merge_history},
  {"GET", "v1/identity", get_identity, Role::viewer,
   {"getIdentity", "Show the caller's name and role", "Identity"}},
  {"GET", "v1/openapi.json", get_openapi, Role::viewer,
   {"getOpenApi", "Read this document", "Object"}},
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
   {"startDrain", "Start draining a node", "Drain", "", "202"}, "node"},
  {"DELETE", "v1/drain", end_drain, Role::operate,
   {"cancelDrain", "Cancel draining a node", "Drain", "", "202"}, "node"},
  {"GET", "v1/routes", list_routes, Role::viewer,
   {"listRoutes", "List the subscriptions of other nodes", "Routes"}, "limit after node topic"},
  {"POST", "v1/cluster", found_cluster, Role::admin,
   {"createCluster", "Form a cluster from this node", "Cluster", "", "201"}},
  {"POST", "v1/cluster/backup", post_backup, Role::admin,
   {"createClusterBackup", "Back up the whole cluster to a directory of this node", "Backup",
    "BackupRequest", "201"}},
  {"POST", "v1/cluster/upgrade", upgrade_cluster, Role::admin,
   {"upgradeCluster", "Turn replication on", "Upgrade", "", "200 202"}},
  {"GET", "v1/clients", list_clients, Role::viewer,
   {"listClients", "List connected clients and offline sessions", "Clients"},
   "limit after connected local", nullptr, merge_clients},
  {"GET", "v1/clients/{client_id}", get_client, Role::viewer,
   {"getClient", "Show a client", "Client"}, "topic guest", owner},
  {"DELETE", "v1/clients/{client_id}/connection", kick_client, Role::operate,
   {"disconnectClient", "Disconnect a client and keep its session", "Disconnected"},
   "reason", owner},
  {"DELETE", "v1/clients/{client_id}/session", end_session, Role::operate,
   {"deleteSession", "Delete the session of an offline client", "SessionDeleted"}, "", owner},
  {"GET", "v1/subscriptions", list_subscriptions, Role::viewer,
   {"listSubscriptions", "List subscriptions", "Subscriptions"},
   "limit after client filter topic local guest", client_asked, merge_subscriptions},
  {"POST", "v1/publish", post_publish, Role::commander,
   {"publish", "Publish a message", "Published", "PublishRequest"}},
  {"GET", "v1/topics", watch_topics, Role::viewer,
   {"watchTopics", "Watch the active topics, as server-sent events", "events"}, "filter"},
  {"GET", "v1/retained", list_retained, Role::viewer,
   {"listRetained", "List retained messages", "RetainedPage"}, "limit after filter payloads"},
  {"DELETE", "v1/retained", clear_retained, Role::operate,
   {"deleteRetained", "Delete one page of retained messages", "RetainedPage"},
   "limit after filter"},
  {"GET", "v1/store", get_store, Role::admin,
   {"getStore", "Show the size and location of the store", "Store"}},
  {"POST", "v1/store/backup", post_backup, Role::admin,
   {"createBackup", "Write a backup to a directory of the server", "Backup", "BackupRequest", "201"}},
  {"GET", "v1/devices", list_devices, Role::viewer,
   {"listDevices", "List devices, online or not", "Devices"},
   "connected prefix search sort limit after local", nullptr, merge_devices, {ask_for_pieces}},
  {"GET", "v1/positions", list_positions, Role::viewer,
   {"listPositions", "List the last positions of all devices", "Positions"},
   "after local", nullptr, merge_positions},
  {"GET", "v1/devices/{device}", get_device, Role::viewer,
   {"getDevice", "Show the presence of a device", "Device"}, "", owner},
  {"GET", "v1/devices/{device}/state", get_state, Role::viewer,
   {"getState", "Read the state of a device", "State"}, "", owner},
  {"PATCH", "v1/devices/{device}/state", patch_state, Role::commander,
   {"updateState", "Merge values into the state of a device", "State", "StateRequest"}, "", owner},
  {"DELETE", "v1/devices/{device}/state", delete_state, Role::operate,
   {"deleteState", "Delete the state of a device", "State"}, "", owner},
  {"GET", "v1/devices/{device}/shadow", get_shadow, Role::viewer,
   {"getShadow", "Read an AWS IoT shadow", "Shadow"}, "shadow", owner},
  {"POST", "v1/devices/{device}/shadow", update_shadow, Role::commander,
   {"updateShadow", "Update or create an AWS IoT shadow", "Shadow", "ShadowRequest"}, "shadow", owner},
  {"DELETE", "v1/devices/{device}/shadow", delete_shadow, Role::operate,
   {"deleteShadow", "Delete an AWS IoT shadow", "Shadow"}, "shadow", owner},
  {"GET", "v1/devices/{device}/shadows", list_shadows, Role::viewer,
   {"listShadows", "List the named shadows of a device", "Shadows"}, "", owner},
  {"POST", "v1/devices/{device}/commands", post_command, Role::commander,
   {"sendCommand", "Send a command to a device", "Command", "CommandRequest", "200 201"},
   "wait", owner, nullptr, {prepare_command, await_final_state}},
  {"GET", "v1/devices/{device}/commands", list_commands, Role::viewer,
   {"listCommands", "List the commands of a device", "Commands"},
   "limit after state name group since", owner, nullptr, {ask_for_pieces, stream_pieces}},
  {"GET", "v1/devices/{device}/commands/{id}", get_command, Role::viewer,
   {"getCommand", "Show a command, or wait for it to change", "Command"}, "wait version", owner},
  {"DELETE", "v1/devices/{device}/commands/{id}", cancel_command, Role::commander,
   {"cancelCommand", "Cancel a command", "Command"}, "", owner},
  {"GET", "v1/held-commands", list_held_commands, Role::viewer,
   {"listHeldCommands", "List the commands that wait for an operator", "HeldCommands"}, "local",
   nullptr, merge_held_commands},
  {"POST", "v1/held-commands/release", release_held_commands, Role::operate,
   {"releaseHeldCommands", "Let all held commands reach their devices", "HeldCommands"}, "local"},
  {"POST", "v1/held-commands/cancel", cancel_held_commands, Role::operate,
   {"cancelHeldCommands", "Cancel all held commands", "HeldCommands"}, "local"},
  {"POST", "v1/campaigns", post_campaign, Role::commander,
   {"createCampaign", "Send a command to many devices", "Campaign", "CampaignRequest", "200 201"},
   "", key_of_record_set, nullptr, {use_idempotency_key}},
  {"GET", "v1/campaigns", list_campaigns, Role::viewer,
   {"listCampaigns", "List campaigns", "Campaigns"}, "", key_of_record_set},
  {"GET", "v1/campaigns/{id}", get_campaign, Role::viewer,
   {"getCampaign", "Show a campaign and its totals", "Campaign"}, "", key_of_record_set},
  {"DELETE", "v1/campaigns/{id}", cancel_campaign, Role::commander,
   {"cancelCampaign", "Cancel a campaign", "Campaign"}, "", key_of_record_set},
  {"GET", "v1/campaigns/{id}/results", list_campaign_results, Role::viewer,
   {"listCampaignResults", "List a campaign's result for each device", "CampaignResults"},
   "limit after state", key_of_record_set},
  {"GET", "v1/users", list_definitions, Role::admin,
   {"listUsers", "List the MQTT users that were defined through the API", "Users"},
   "limit after", key_of_record_set},
  {"GET", "v1/users/{name}", get_definition, Role::admin,
   {"getUser", "Show an MQTT user that was defined through the API", "User"},
   "", key_of_record_set},
  {"PUT", "v1/users/{name}", put_definition, Role::admin,
   {"putUser", "Create or replace an MQTT user", "User", "UserRequest", "200 201"},
   "", key_of_record_set},
  {"DELETE", "v1/users/{name}", delete_definition, Role::admin,
   {"deleteUser", "Delete an MQTT user", "Deleted"},
   "", key_of_record_set},
  {"GET", "v1/acl", list_definitions, Role::admin,
   {"listAclEntries", "List the ACL entries that were defined through the API", "AclEntries"},
   "limit after", key_of_record_set},
  {"GET", "v1/acl/{name}", get_definition, Role::admin,
   {"getAclEntry", "Show an ACL entry that was defined through the API", "AclEntry"},
   "", key_of_record_set},
  {"PUT", "v1/acl/{name}", put_definition, Role::admin,
   {"putAclEntry", "Create or replace an ACL entry", "AclEntry", "AclEntryRequest", "200 201"},
   "", key_of_record_set},
  {"DELETE", "v1/acl/{name}", delete_definition, Role::admin,
   {"deleteAclEntry", "Delete an ACL entry", "Deleted"},
   "", key_of_record_set},
  {"POST", "v1/config/reload", reload_configuration, Role::admin,
   {"reloadConfiguration", "Reload this node's configuration files", "Reloaded"}},
  {"GET", "v1/rules", list_rules, Role::viewer,
   {"listRules", "List rules", "Rules"}, "local", nullptr, merge_rules},
  {"GET", "v1/rules/{rule}", get_definition, Role::viewer,
   {"getRule", "Show a rule that was defined through the API", "RuleDefinition"},
   "", key_of_record_set},
  {"PUT", "v1/rules/{rule}", put_definition, Role::operate,
   {"putRule", "Create or replace a rule", "RuleDefinition", "RuleRequest", "200 201"},
   "", key_of_record_set},
  {"DELETE", "v1/rules/{rule}", delete_definition, Role::operate,
   {"deleteRule", "Delete a rule", "Deleted"},
   "", key_of_record_set},
  {"POST", "v1/rules/{rule}/test", test_rule, Role::operate,
   {"testRule", "Try a rule on a sample message", "RuleVerdict", "RuleTestRequest"}},
  {"POST", "v1/rules/{rule}/enable", enable_rule, Role::operate,
   {"enableRule", "Enable a rule", "RuleSwitch"}, "local changed_at"},
  {"POST", "v1/rules/{rule}/disable", disable_rule, Role::operate,
   {"disableRule", "Disable a rule", "RuleSwitch"}, "local changed_at"},
  {"GET", "v1/streams", list_streams, Role::viewer,
   {"listStreams", "List streams", "Streams"}, "local", nullptr, merge_streams},
  {"GET", "v1/streams/{stream}", get_definition, Role::viewer,
   {"getStream", "Show a stream that was defined through the API", "StreamDefinition"},
   "", key_of_record_set},
  {"PUT", "v1/streams/{stream}", put_definition, Role::operate,
   {"putStream", "Create or replace a stream", "StreamDefinition", "StreamRequest", "200 201"},
   "", key_of_record_set},
  {"DELETE", "v1/streams/{stream}", delete_definition, Role::operate,
   {"deleteStream", "Delete a stream and its records", "Deleted"},
   "", key_of_record_set, nullptr, {nullptr, clear_deleted_stream}},
  {"GET", "v1/streams/{stream}/lanes", list_stream_lanes, Role::viewer,
   {"listStreamLanes", "List a stream's offsets in this node's lanes", "StreamLanes"},
   "since local"},
  {"GET", "v1/streams/{stream}/records", read_records, Role::viewer,
   {"readStream", "Read records, as a page or as server-sent events", "RecordPage"},
   "from until consumer key limit wait messages local", reader},
  {"DELETE", "v1/streams/{stream}/records", clear_stream, Role::operate,
   {"clearStream", "Delete all records of a stream", "StreamCleared"}, "local"},
  {"POST", "v1/streams/{stream}/redrive", redrive_letters, Role::operate,
   {"redrive", "Reprocess one batch of dead letters", "Redriven", "RedriveRequest"},
   "local", redriving},
  {"GET", "v1/streams/{stream}/consumers", list_consumers, Role::viewer,
   {"listConsumers", "List the consumers of a stream", "Consumers"},
   "local", nullptr, nullptr, {ask_for_pieces, stream_pieces}},
  {"PUT", "v1/streams/{stream}/consumers/{consumer}", put_consumer, Role::commander,
   {"commitConsumer", "Store the position of a consumer", "Consumer", "ConsumerRequest"},
   "local", consumer},
  {"DELETE", "v1/streams/{stream}/consumers/{consumer}", forget_consumer, Role::operate,
   {"deleteConsumer", "Delete the position of a consumer", "Consumer"}, "", consumer},
  {"GET", "v1/records/{kind}", list_records, Role::admin,
   {"listRecords", "List the records of a kind in the record set", "Entries"},
   "limit after", key_of_record_set},
  {"GET", "v1/records/{kind}/{name}", get_record, Role::admin,
   {"getRecord", "Read a record of the record set", "Entry"}, "", key_of_record_set},
  {"PUT", "v1/records/{kind}/{name}", put_record, Role::admin,
   {"putRecord", "Write a record of the record set", "Entry", "EntryRequest"},
   "if_version", key_of_record_set},
  {"DELETE", "v1/records/{kind}/{name}", delete_record, Role::admin,
   {"deleteRecord", "Delete a record of the record set", "Entry"}, "if_version", key_of_record_set},
  {"GET", "v1/tokens", list_tokens, Role::admin,
   {"listTokens", "List API tokens", "Tokens"}, "limit after", key_of_record_set},
  {"POST", "v1/tokens", create_token, Role::admin,
   {"createToken", "Create an API token", "NewToken", "TokenRequest", "201"},
   "", key_of_record_set},
  {"DELETE", "v1/tokens/{name}", revoke_token, Role::admin,
   {"revokeToken", "Revoke an API token", "TokenRevoked"}, "", key_of_record_set},
  {"GET", "v1/ca/certificates", list_certificates, Role::viewer,
   {"listCertificates", "List the certificates of the device CA", "Certificates"},
   "name expires_within_s limit after"},
  {"POST", "v1/ca/identities/{name}/certificates", issue_certificate, Role::admin,
   {"issueCertificate", "Issue or import a certificate for a device or claim", "Certificate",
    "CertificateRequest", "201"}, "", key_of_record_set},
  {"DELETE", "v1/ca/identities/{name}/certificates", revoke_certificates, Role::admin,
   {"revokeCertificates", "Revoke all certificates and the token of a name", "CertificatesRevoked"},
   "", key_of_record_set},
  {"DELETE", "v1/ca/identities/{name}/certificates/{id}", revoke_certificates, Role::admin,
   {"revokeCertificate", "Revoke one certificate", "CertificatesRevoked"}, "", key_of_record_set},
  {"POST", "v1/ca/identities/{name}/token", create_enrollment_token, Role::admin,
   {"createEnrollmentToken", "Create a one-time token for a device", "EnrollmentToken",
    "EnrollmentTokenRequest", "201"}, "", key_of_record_set},
  {"DELETE", "v1/ca/identities/{name}", remove_identity, Role::admin,
   {"removeIdentity", "Remove a device or claim from the device CA", "Deleted"},
   "", key_of_record_set},
  {"GET", "v1/ca/templates", list_templates, Role::admin,
   {"listTemplates", "List provisioning templates", "Templates"}, "limit after", key_of_record_set},
  {"PUT", "v1/ca/templates/{name}", put_template, Role::admin,
   {"putTemplate", "Create or replace a provisioning template", "Template", "Template"},
   "", key_of_record_set},
  {"DELETE", "v1/ca/templates/{name}", delete_template, Role::admin,
   {"deleteTemplate", "Delete a provisioning template", "Deleted"}, "", key_of_record_set},
  {"GET", "v1/sinks", list_sinks, Role::viewer,
   {"listSinks", "List sinks and sources", "Sinks"}, "local", nullptr, merge_sinks},
  {"POST", "v1/sinks/{sink}/test", test_sink, Role::operate,
   {"testSink", "Check a sink's address, credentials and permissions", "SinkTest"}},
  {"POST", "v1/sinks/{sink}/pause", pause_sink, Role::operate,
   {"pauseSink", "Pause a sink", "SinkSwitch"}, "local"},
  {"POST", "v1/sinks/{sink}/resume", resume_sink, Role::operate,
   {"resumeSink", "Resume a sink", "SinkSwitch"}, "local"},
  {"GET", "v1/internal/records", list_record_changes, Role::peer, {}, "since"},
  {"POST", "v1/internal/records/refresh", refresh_records, Role::peer, {}},
  {"POST", "v1/internal/ca/enroll", enroll_device, Role::peer, {}, "", key_of_record_set},
  {"POST", "v1/internal/sink-pauses/{sink}", store_sink_pause, Role::peer, {}, "",
   key_of_record_set},
  {"POST", "v1/internal/backup", answer_backup_peer, Role::peer, {}},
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

bool RouteRow::names_device() const { return key == owner; }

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
