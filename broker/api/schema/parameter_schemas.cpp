// broker/api/schema/parameter_schemas.cpp
#include <array>

#include "broker/api/schema/schema_tables.hpp"

namespace naru::broker {
namespace {

// clang-format off
constexpr auto parameter_rows = std::to_array<ParameterSchema>({
  {"{alert}", "str", "The name of an alert"},
  {"{ban_kind}", "str", "`client`, `user` or `address`"},
  {"{client_id}", "str", "A client id"},
  {"{consumer}", "str", "The name of a consumer"},
  {"{device}", "str", "A device's client id"},
  {"{id}", "str", "The id of the command, campaign, certificate or trace"},
  {"{kind}", "str", "A kind of record: 1 to 32 lower-case letters and underscores"},
  {"{name}", "str", "The object's name in this collection"},
  {"{number}", "str", "A node's number"},
  {"{rule}", "str", "The name of a rule"},
  {"{sink}", "str", "The name of a sink"},
  {"{stream}", "str", "The name of a stream"},
  {"{trip}", "str", "The name of a kind of trip"},
  {"{value}", "str", "A client id, a user name, or an IP address or range"},
  {"accepting", "bool", "Return 404 while this node accepts no new clients"},
  {"acknowledged", "bool", "Only those that are acknowledged, or only the others"},
  {"after", "str", "The `next` of the previous page"},
  {"alert", "str", "Only this alert"},
  {"any_key", "bool", "Also erase the records that the device has published under other keys"},
  {"bbox", "str", "Only shapes in WEST,SOUTH,EAST,NORTH, in degrees"},
  {"client", "str", "Only this client"},
  {"connected", "bool", "Only those that are connected, or only those that are offline"},
  {"consumer", "str", "Without `from`, start at this consumer's position"},
  {"device", "str", "Only this device"},
  {"dry_run", "bool", "Change nothing"},
  {"duration_s", "int", "Seconds until the trace ends, from 1 to 3,600; 300 by default", "startTrace"},
  {"exhaustive", "bool", "Search all later records for late uploads"},
  {"expires_within_s", "int", "Only each name's last certificate, if it expires by then"},
  {"filter", "str", "A topic filter"},
  {"find", "str", "Only devices whose id or a tag's value contains this, in any letter case"},
  {"flags", "bool", "In CSV, add a column for each warning; the default only in behaviour 0.4"},
  {"force", "bool", "Proceed without a majority"},
  {"format", "TrackFormat", "`geojson` by default"},
  {"from", "str", "`earliest`, `latest`, a cursor, or a time as for `to`", "readStream"},
  {"from", "str", "The start of the range, in Unix milliseconds or ISO 8601"},
  {"group", "str", "Only commands of this group"},
  {"if_version", "int", "Change it only if it has this version; 0 if it must not exist"},
  {"with_version", "bool", "Add the `version` that `if_version` takes"},
  {"key", "str", "Only records with this key"},
  {"limit", "int", "The size of a page"},
  {"local", "bool", "Only this node's part"},
  {"name", "str", "Only commands with this name, or the certificates of this device or claim"},
  {"near", "str", "Only ids that differ from this by one slip of typing at most"},
  {"node", "int", "A node's number"},
  {"now", "str", "The caller's time, in Unix milliseconds or ISO 8601"},
  {"of", "str", "Only the lane of this client id or stream key"},
  {"open", "bool", "Only commands that have not ended"},
  {"order", "TimeOrder", "`asc` by default"},
  {"pattern", "str", "Only devices that match this pattern"},
  {"payload_bytes", "int", "Include payloads, cut to this length of at most 4,096"},
  {"payloads", "bool", "Include the payloads"},
  {"points", "int", "Thin to this many points, from 2 to 10,000; by default 1,000, and 10,000 for GPX and CSV from behaviour 0.4 on"},
  {"prefix", "str", "Only ids that begin with this"},
  {"rate", "int", "Disconnect at most this many clients a second, from 1 to 10,000"},
  {"reason", "str", "A text for an MQTT 5 client"},
  {"search", "str", "Only ids that contain this, in any letter case"},
  {"segments", "bool", "In GPX, begin a segment after each pause; the default only in behaviour 0.4"},
  {"sender", "str", "token:NAME, jwt:SUBJECT, uid:NUMBER or source:NAME", "", true},
  {"shadow", "str", "The name of a shadow; without it, the classic shadow"},
  {"signals", "str", "Names of reported values, separated by commas"},
  {"since", "int", "A time in Unix milliseconds"},
  {"sort", "OpenAlertOrder", "`device` by default", "listOpenAlerts"},
  {"sort", "DeviceOrder", "`id`, or `last_seen` or `queued` with the highest first"},
  {"state", "CampaignResultState", "Only devices in this state", "listCampaignResults"},
  {"state", "CommandState", "Only commands in this state"},
  {"stream", "str", "Read only this stream"},
  {"tag", "[str]", "Only devices with this tag, as KEY=VALUE"},
  {"to", "int", "A time of receipt in Unix milliseconds", "rewindSink", true},
  {"to", "str", "The last time of the range, in Unix milliseconds or ISO 8601"},
  {"token_id", "str", "Only the token with this id, and no other of the same name"},
  {"topic", "str", "A topic: list only the filters that match it, or explain its delivery"},
  {"trip", "str", "Only this kind of trip"},
  {"version", "int", "Wait until the command's version exceeds this"},
  {"wait", "int", "Seconds to wait, at most 60"},
  {"where", "str", "The condition to check", "listUnknownNames"},
  {"where", "str", "Only devices that satisfy this condition"},
});
// clang-format on

}  // namespace

std::span<const ParameterSchema> parameter_schemas() { return parameter_rows; }

}  // namespace naru::broker
