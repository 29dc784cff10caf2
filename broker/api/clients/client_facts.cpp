#include "broker/api/clients/client_facts.hpp"

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/fleet/device/presence_row.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_obstacle.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/shard/shard_core.hpp"
#include "broker/text/format_utc.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

namespace {

Json time_json(const std::optional<WallMillis>& at) { return at ? Json(*at) : Json(nullptr); }
Json text_json(const Bytes& text) { return text.empty() ? Json(nullptr) : Json(text); }

BytesView reason_name(std::uint8_t reason) {
  return reason == 0 ? BytesView{"normal_disconnection"}
                     : mqtt::name(static_cast<mqtt::ReasonCode>(reason));
}

void add_will(ClientFacts& facts, const storage::SessionRow& row) {
  if (!row.will) return;
  const auto message = storage::Message::decode(Bytes{*row.will->message});
  if (!message) return;
  const storage::MessageView& view = message->view();
  facts.will = ClientFacts::Will{Bytes{view.topic}, view.qos, view.retain, view.payload.size(),
                                 row.will->delay_s};
}

void add_session(ClientFacts& facts, const LaneShard& lanes, const Client& client) {
  const storage::SessionRow& row = client.row;
  facts.session = true;
  facts.user = row.identity;
  facts.protocol = storage::protocol_level(row.protocol);
  facts.session_expiry_s = lanes.session_expiry(facts.client_id, row);
  facts.epoch = row.epoch;
  facts.filters = client.session->filters.rows();
  facts.queued = client.session->queue.waiting();
  facts.in_flight = client.session->queue.in_flight();
  facts.queued_bytes = client.session->queue.bytes();
  if (!row.connected) {
    facts.disconnected_at = row.changed_wall;
    facts.reason = row.reason;
  }
}

void add_drops(ClientFacts& facts, ShardCore& core, const Session& session) {
  const ShardSettings& settings = core.settings();
  const std::uint64_t messages = settings.max_queued_messages, bytes = settings.max_queued_bytes;
  if ((messages != 0 && facts.queued >= messages + facts.in_flight) ||
      (bytes != 0 && facts.queued_bytes >= bytes)) {
    using enum ClientFacts::Overflow;
    facts.overflow = settings.drop_oldest ? drops_oldest : drops_new;
  }
  const SessionDrops& drops = core.lanes().parts().queues.drops(cluster::lane_of(facts.client_id));
  facts.drops = drops.of(session.number);
  facts.may_lack_drops = drops.has_overflowed();
}

void explain_drops(const ClientFacts& client, std::vector<Bytes>& told) {
  if (client.overflow != ClientFacts::Overflow::none) {
    told.push_back(Bytes{"Its queue is full (max_queued_messages or max_queued_bytes), so "} +
                   (client.overflow == ClientFacts::Overflow::drops_new ? "new" : "the oldest") +
                   " messages are dropped.");
  }
  Bytes causes;
  const auto add = [&causes](std::uint64_t count, BytesView why) {
    if (count == 0) return;
    causes.append(causes.empty() ? "" : ", ").append(std::to_string(count)).append(why);
  };
  add(client.drops.queue_full, " because the queue was full");
  add(client.drops.expired, " expired");
  add(client.drops.lost, " missing from the store");
  if (!causes.empty()) {
    told.push_back("Messages for its session were dropped, the last at " +
                   format_utc("%Y-%m-%dT%H:%M:%SZ", client.drops.last_at) + ": " + causes + ".");
    told.emplace_back(
        "These counts are in memory only, and begin again at a restart or a change of its lane's "
        "leader.");
  }
  if (client.may_lack_drops) {
    told.push_back("Its lane has dropped messages for more than " +
                   std::to_string(SessionDrops::sessions_max) +
                   " sessions, so drops for this session may be uncounted.");
  }
}

void add_connection(ClientFacts& facts, const Connection& connection) {
  if (connection.reading.rate) {
    facts.throttled = connection.reading.rate->waits;
    facts.is_throttled = connection.reading.rate->waiting;
  }
  facts.variables = named_values(connection);
  // A connection learns of its persistent session only after the lane has committed the CONNECT.
  if (facts.session) return;
  facts.filters = connection.subscriptions.filters.rows();
  facts.in_flight = connection.outbound.window.in_flight();
  facts.queued = connection.outbound.waiting.size() + facts.in_flight;
  facts.queued_bytes = connection.outbound.waiting.bytes();
}

void add_presence(ClientFacts& facts, const Presence& presence, const Front& front,
                  MemberNumber self) {
  const Connection* const connection = front.find(presence.connection);
  const MemberNumber node = member_of(place_of(presence.connection));
  // It has just been closed, and its lane has yet to hear it.
  if (connection == nullptr && node == self) return;
  facts.connected = true;
  facts.node = node;
  facts.user = presence.identity;
  facts.address = presence.address;
  facts.protocol = storage::protocol_level(presence.protocol);
  facts.clean_start = presence.clean_start;
  facts.keep_alive_s = presence.keep_alive_s;
  facts.connected_at = presence.connected_at;
  facts.disconnected_at.reset();
  facts.epoch = presence.epoch;
  facts.window = presence.window;
  if (connection == nullptr) {
    facts.is_known_there = !facts.session;
  } else {
    add_connection(facts, *connection);
  }
}

Bytes missed_commands(ShardCore& core, const LaneState& lane, const ClientFacts& facts) {
  const ShardSettings& settings = core.settings();
  if (facts.is_known_there) return {};
  for (const storage::CommandRow* const row : lane.ledger().open_of(facts.client_id)) {
    if (state_of(*row) != storage::CommandState::queued || settings.fleet.aws_iot) continue;
    const Bytes obstacle =
        find_command_obstacle(settings, facts.filters, facts.client_id, {row->device, row->id});
    if (!obstacle.empty()) return "A command is pending. " + obstacle;
  }
  return find_mistaken_filter(settings, facts.filters, facts.client_id);
}

}  // namespace

Json client_json(const ClientFacts& client) {
  Json json;
  json["client_id"] = client.client_id;
  json["connected"] = client.connected;
  json["node"] = client.node == 0 ? Json(nullptr) : Json(client.node);
  json["user"] = text_json(client.user);
  json["address"] = text_json(client.address);
  json["protocol"] = protocol_name(client.protocol);
  json["clean_start"] = client.clean_start;
  json["session"] = client.session;
  json["session_expiry_s"] = client.session_expiry_s;
  json["keep_alive_s"] = client.keep_alive_s;
  json["connected_at"] = time_json(client.connected_at);
  json["disconnected_at"] = time_json(client.disconnected_at);
  json["reason"] = nullptr;
  if (client.disconnected_at) json["reason"] = reason_name(client.reason);
  json["epoch"] = client.epoch;
  Json& subscriptions = json["subscriptions"] = Json::array();
  for (const storage::FilterRow& filter : client.filters) {
    subscriptions.push_back(subscription_json(filter));
  }
  if (client.is_known_there) subscriptions = nullptr;
  json["queued"] = client.queued;
  json["in_flight"] = client.in_flight;
  json["queued_bytes"] = client.queued_bytes;
  json["window"] = client.window;
  json["throttled"] = client.throttled;
  json["is_throttled"] = client.is_throttled;
  Json& variables = json["variables"] = Json::object();
  for (const auto& [name, value] : client.variables) variables[name] = text_json(value);
  json["lane"] = cluster::lane_of(client.client_id);
  Json& will = json["will"] = nullptr;
  if (client.will) {
    will["topic"] = client.will->topic;
    will["qos"] = client.will->qos;
    will["retain"] = client.will->retain;
    will["payload_bytes"] = client.will->payload_bytes;
    will["delay_s"] = client.will->delay_s;
  }
  return json;
}

// Bits of the options as in SUBSCRIBE.
Json subscription_json(const storage::FilterRow& filter) {
  Json json;
  json["filter"] = filter.filter;
  const auto shared = mqtt::parse_shared(filter.filter);
  json["group"] = shared ? Json(Bytes{shared->group}) : Json(nullptr);
  json["qos"] = filter.options & 3;
  json["no_local"] = (filter.options & 4) != 0;
  json["retain_as_published"] = (filter.options & 8) != 0;
  json["retain_handling"] = filter.options >> 4 & 3;
  json["subscription_id"] = nullptr;
  if (filter.subscription_id != 0) json["subscription_id"] = filter.subscription_id;
  return json;
}

std::vector<Bytes> explain(const ClientFacts& client) {
  std::vector<Bytes> told;
  const auto number = [](std::uint64_t value) { return std::to_string(value); };
  if (client.connected) {
    told.push_back("The client is connected from " + client.address + " with MQTT " +
                   Bytes{protocol_name(client.protocol)} + ".");
  } else if (!client.disconnected_at) {
    told.push_back("The client has just disconnected; the reason is not yet stored.");
  } else {
    told.push_back("The client is offline; its last connection ended with " +
                   Bytes{reason_name(client.reason)} + ".");
  }
  if (!client.session) {
    told.push_back("Its session is not persistent and ends with the connection.");
  } else if (client.session_expiry_s == 0xffffffff) {
    told.push_back("Its session never expires.");
  } else if (client.session_expiry_s != 0) {
    told.push_back("Its session expires " + number(client.session_expiry_s) +
                   " s after a disconnect.");
  }
  if (client.is_known_there) {
    told.push_back("The client is connected to node " + number(client.node) +
                   "; only that node knows its subscriptions.");
  } else if (client.filters.empty()) {
    told.push_back("It has no subscriptions, so it receives no messages.");
  }
  if (!client.missed_commands.empty()) told.push_back(client.missed_commands);
  if (client.throttled != 0) {
    told.push_back("It exceeded its rate limit " + number(client.throttled) +
                   " times and was throttled" + (client.is_throttled ? ", as it is now." : "."));
  }
  for (const auto& [name, value] : client.variables) {
    told.push_back("Its ACL patterns expand " + name + " to '" + value + "'.");
    if (value.empty())
      told.back() = "Its ACL patterns use " + name + ", which has no value for this client.";
  }
  explain_drops(client, told);
  if (client.queued == 0) return told;
  if (!client.connected) {
    told.push_back(number(client.queued) + " messages are queued until it connects.");
  } else if (client.window != 0 && client.in_flight >= client.window) {
    told.push_back(number(client.queued) + " messages are queued: its in-flight window of " +
                   number(client.window) + " is full because the client is not acknowledging.");
  } else {
    told.push_back(number(client.queued) + " messages are not acknowledged yet, " +
                   number(client.in_flight) + " of them in flight.");
  }
  return told;
}

std::optional<ClientFacts> find_client(ShardCore& core, BytesView client_id) {
  LaneShard& lanes = core.lanes();
  ClientFacts facts;
  facts.client_id = Bytes{client_id};
  const cluster::LaneId lane = cluster::lane_of(client_id);
  const Client* const client =
      lanes.leads(lane) ? lanes.lane(lane).find_client(client_id) : nullptr;
  if (client != nullptr) add_will(facts, client->row);
  if (client != nullptr && client->session) {
    add_session(facts, lanes, *client);
    add_drops(facts, core, *client->session);
  }
  const Presence* const presence = lanes.present(client_id);
  if (presence != nullptr)
    add_presence(facts, *presence, core.front(), core.settings().cluster.member);
  if (!facts.connected && !facts.session) return std::nullopt;
  if (lanes.leads(lane)) facts.missed_commands = missed_commands(core, lanes.lane(lane), facts);
  return facts;
}

bool is_guest(const ShardCore& core, const Connection& connection) {
  const ClusterView& cluster = core.settings().cluster;
  return connection.state == Connection::State::live && connection.session == 0 &&
         cluster.home_of(connection.lane) != cluster.member;
}

ClientFacts facts_of_guest(const ShardCore& core, const Connection& connection) {
  ClientFacts facts;
  facts.client_id = connection.client_id;
  facts.connected = true;
  facts.node = core.settings().cluster.member;
  facts.user = connection.identity;
  facts.address = connection.peer.address;
  facts.protocol = static_cast<std::uint8_t>(connection.version);
  facts.clean_start = connection.handshake.clean_start;
  facts.keep_alive_s = connection.handshake.keep_alive_s;
  facts.epoch = connection.epoch;
  facts.window = std::min(connection.handshake.receive_maximum, core.settings().max_inflight);
  add_connection(facts, connection);
  facts.missed_commands = find_mistaken_filter(core.settings(), facts.filters, facts.client_id);
  return facts;
}

std::optional<ClientFacts> find_guest(ShardCore& core, BytesView client_id) {
  for (const Connection* connection : core.front().connections().clean_from(client_id)) {
    if (connection->client_id != client_id) break;
    if (is_guest(core, *connection)) return facts_of_guest(core, *connection);
  }
  return std::nullopt;
}

}  // namespace naru::broker
