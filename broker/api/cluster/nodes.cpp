// /v1/nodes: the members of the node's cluster, as this node sees them.

#include "broker/api/cluster/nodes.hpp"
#include "broker/config/shared_settings.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/drain_facts.hpp"
#include "broker/calls/replication_facts.hpp"
#include "broker/config/alert_catalog.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

// Release 0.5.0 compares only "settings".
void add_settings(const SettingDigests& digests, Json& json) {
  json["packaged_settings"] = Json::array();
  for (const auto& [name, digest] : digests) {
    const bool is_packaged = digest == packaged_digest;
    if (is_packaged) json["packaged_settings"].push_back(name);
    const std::string shown = is_packaged ? earlier_packaged_digest(name) : digest;
    if (!shown.empty()) json["settings"][name] = shown;
  }
}

bool is_changing(Control& control, bool is_replicated) {
  const bool has_moves = control.lanes() != nullptr && control.lanes()->moving().waiting != 0;
  const auto catalog = control.alerts();
  const bool awaits_definitions = is_replicated && catalog && !catalog->is_confirmed;
  return has_moves || awaits_definitions || control.format().can_rise();
}

Json member_json(const MemberFacts& member) {
  Json json;
  json["number"] = member.number;
  json["node"] = member.node;
  json["address"] = member.address;
  json["state"] = member.state;
  json["linked"] = member.linked;
  json["lanes"] = member.lanes.size();
  json["serving"] = member.serving;
  json["disk_ok"] = member.disk_ok;
  const MemberDetails& details = member.details;
  if (!details.name.empty()) json["name"] = details.name;
  if (!details.version.empty()) json["version"] = details.version;
  if (details.clock_offset) json["clock_offset_ms"] = *details.clock_offset;
  if (details.usage) json["usage"] = usage_json(*details.usage);
  if (member.feature_level_max != 0) json["feature_level_max"] = member.feature_level_max;
  if (!member.settings.differences.empty()) json["differences"] = member.settings.differences;
  return json;
}

void add_replica_facts(Json& node, const ReplicationStatus& status) {
  const auto number = node["number"].get<std::uint16_t>();
  node["replicas"] = replicas_on(status, number);
  if (number == 0 || number > status.roles.size()) return;
  const cluster::MemberRole& role = status.roles[number - 1u];
  node["zone"] = role.zone.empty() ? Json{} : Json(role.zone);
  node["witness"] = role.is_witness;
  node["draining"] = role.is_draining;
}

// Just after a start, no other member has answered yet.
std::vector<std::uint16_t> list_format_holders(const FormatFacts& format,
                                               const std::vector<MemberFacts>& members) {
  if (format.has_asked || format.version == format_version_max) return format.held_by;
  std::vector<std::uint16_t> holders;
  for (const MemberFacts& member : members) {
    if (member.state != "self" || format.highest <= format.version)
      holders.push_back(member.number);
  }
  return holders;
}

}  // namespace

Json cluster_json(Control& control) {
  const std::vector<MemberFacts> members = control.members();
  const std::optional<ReplicationStatus> status = control.replication();
  Json json{{"state", cluster_state(members, status, is_changing(control, status.has_value()))},
            {"replicated", status.has_value()}};
  if (!status) json["notice"] = unreplicated_notice;
  if (status) json["drained"] = drained_members(*status, members);
  const auto self = std::ranges::find(members, "self", &MemberFacts::state);
  if (self != members.end()) json["clock_offset_ms"] = self->details.clock_offset.value_or(0);
  return json;
}

Json usage_json(NodeUsage usage) {
  Json json;
  usage.each_field([&json](const char* name, std::uint64_t value) { json[name] = value; });
  return json;
}

Json nodes_json(const std::vector<MemberFacts>& members, bool is_starting) {
  Json json;
  Json& nodes = json["nodes"] = Json::array();
  for (const MemberFacts& member : members) nodes.push_back(member_json(member));
  for (const MemberFacts& member : members) {
    if (member.feature_level != 0) json["feature_level"] = member.feature_level;
    if (!member.settings.digests.empty()) add_settings(member.settings.digests, json);
  }
  json["problems"] = member_problems(members, is_starting);
  return json;
}

// GET /v1/lanes?of=KEY: where everything durable of a client, device or stream key is.
Answer list_lanes(Call call) {
  const Bytes key = text_parameter(call.request.query, "of");
  std::vector<std::uint16_t> homes(cluster::lane_count);  // 0: this node belongs to no cluster.
  for (const MemberFacts& member : call.control->members()) {
    for (const std::uint16_t lane : member.lanes) homes.at(lane) = member.number;
  }
  const std::optional<ReplicationStatus> status = call.control->replication();
  Json json;
  Json& lanes = json["lanes"] = Json::array();
  for (std::size_t lane = 0; lane < homes.size(); ++lane) {
    if (!key.empty() && cluster::lane_of(key) != lane) continue;
    lanes.push_back({{"lane", lane}, {"node", homes[lane]}});
    if (!status) continue;
    const LaneStatus& group = status->groups[lane];
    lanes.back()["replicas"] = std::vector(group.voters.begin(), group.voters.end());
    lanes.back()["in_sync"] = std::vector(group.in_sync.begin(), group.in_sync.end());
  }
  co_return reply(json);
}

Answer list_nodes(Call call) {
  std::vector<MemberFacts> members = call.control->members();
  const auto self = std::ranges::find(members, "self", &MemberFacts::state);
  const NodeFacts facts = call.control->facts();
  if (self != members.end()) self->details.usage = facts.usage;
  const std::optional<ReplicationStatus> status = call.control->replication();
  Json json = nodes_json(members, status && status->is_starting);
  if (!json["nodes"].empty()) {
    const FormatFacts format = call.control->format();
    json["format_version"] = format.version;
    json["max_format_version"] = format.highest;
    json["format_held_by"] = list_format_holders(format, call.control->members());
    json["behaviour"] = name_of(behaviour_in_force);
    if (const auto option = call.control->behaviour_option())
      json["behaviour_option"] = name_of(*option);
    json["own_problems"] = facts.own_problems;
    json["own_warnings"] = call.control->own_warnings(facts);
    json["cluster"] = cluster_json(*call.control);
  }
  if (!status) co_return reply(json);
  for (Json& node : json["nodes"]) add_replica_facts(node, *status);
  const ReplicaTally tally = tally_replicas(status);
  const std::vector<std::string> problems = replication_problems(*status, members);
  json["replication"] = {{"has_majority", status->has_majority},
                         {"complete", tally.complete},
                         {"degraded", tally.degraded},
                         {"leaderless", tally.leaderless},
                         {"settled", problems.empty()}};
  for (const std::string& problem : problems) json["problems"].push_back(problem);
  co_return reply(json);
}

// A node that belongs to none yet answers by broker/api/cluster/waiting_api.cpp.
Answer found_cluster(Call call) {
  co_return refuse(409, call.control->members().empty()
                            ? "clustering is not configured on this node; add 'cluster NAME' and a "
                              "cluster_key_file to its configuration and restart it"
                            : "this node already belongs to a cluster; see naru nodes");
}

}  // namespace naru::broker
