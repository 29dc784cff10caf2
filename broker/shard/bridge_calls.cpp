// broker/shard/bridge_calls.cpp
#include "broker/shard/bridge_calls.hpp"

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/session/context/command_topic.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/leader/lane_parts.hpp"
#include "broker/session/topics/device_topics.hpp"

namespace naru::broker {

namespace {

Session* session_of_connection(ShardCore& core, const Connection& c) {
  return c.is_persistent() ? core.lanes().lane(c.lane).find_session(c.session) : nullptr;
}

const FilterList& filters_of_connection(ShardCore& core, const Connection& c) {
  const Session* const session = session_of_connection(core, c);
  return session != nullptr ? session->filters : c.subscriptions.filters;
}

// Returns the QoS, at most 1, or nothing if the client has not subscribed.
std::optional<std::uint8_t> subscribed_qos(ShardCore& core, const Connection& c, BytesView topic) {
  std::optional<std::uint8_t> qos;
  for (const FilterView& row : filters_of_connection(core, c)) {
    if (brings_command(row, topic)) return 1;
    // A logger on `#` acknowledges nothing, and must not use the command up.
    if (row.filter != "#" && mqtt::filter_matches(row.filter, topic)) qos = 0;
  }
  return qos;
}

bool has_room_in_window(ShardCore& core, const Connection& c) {
  if (!c.is_persistent()) return c.outbound.window.has_room();
  const Session* const session = session_of_connection(core, c);
  const Presence* const presence = core.lanes().present(c.client_id);
  return session != nullptr && session->connection == c.id && presence != nullptr &&
         session->queue.in_flight() < presence->window;
}

// Only the device's own client can get a command on a reserved topic.
std::vector<const Connection*> find_candidates(ShardCore& core, BytesView device,
                                               bool is_reserved) {
  std::vector<const Connection*> candidates;
  const ConnectionTable& connections = core.front().connections();
  if (!is_reserved) {
    for (const auto& c : connections) candidates.push_back(c.get());
  } else if (core.lanes().leads(cluster::lane_of(device))) {
    const Presence* const presence = core.lanes().present(device);
    const Connection* const own =
        presence != nullptr ? connections.find(presence->connection) : nullptr;
    if (own != nullptr) candidates.push_back(own);
  }
  return candidates;
}

// Returns the connections that can take the command now, each with its QoS.
std::vector<std::pair<const Connection*, std::uint8_t>> find_takers(
    ShardCore& core, BytesView device, const storage::MessageView& command) {
  const bool is_reserved = is_command(core.settings().reserved_prefix(), false, command.topic);
  std::vector<std::pair<const Connection*, std::uint8_t>> takers;
  for (const Connection* const c : find_candidates(core, device, is_reserved)) {
    if (!c->is_live() || c->peer.own_bridge || c->is_gateway_bridge()) continue;
    const std::optional<std::uint8_t> qos = subscribed_qos(core, *c, command.topic);
    if (!qos || (is_reserved && *qos == 0) || !core.front().outbound().can_take(*c, command, *qos))
      continue;
    if (HandedCommands::is_busy(*c) || !has_room_in_window(core, *c)) return {};
    takers.emplace_back(c, *qos);
  }
  return takers;
}

// See ClientSurvey::FilterDepths.
std::size_t filter_depth(const FilterList& filters, BytesView topic) {
  std::size_t depth = 0;
  for (const FilterView& row : filters) {
    if (!mqtt::filter_matches(row.filter, topic)) continue;
    const auto separators = static_cast<std::size_t>(std::ranges::count(row.filter, '/'));
    depth = std::max(depth, separators + (row.filter.ends_with('#') ? 0 : 1));
  }
  return depth;
}

std::size_t offline_filter_depth(ShardCore& core, BytesView topic) {
  const std::vector<Bytes>& bridges = core.settings().bridge_clients;
  std::size_t depth = 0;
  core.lanes().each_lane([&](const LaneState& lane) {
    for (const auto& [id, client] : lane.clients()) {
      const Session* const session = client.session.get();
      if (session != nullptr && !session->group && session->connection == 0 &&
          any_brings_command(session->filters, topic) && std::ranges::count(bridges, id) == 0)
        depth = std::max(depth, filter_depth(session->filters, topic));
    }
  });
  return depth;
}

storage::MessageView view_of_bridged(ShardCore& core, const BridgeMessage& message) {
  const LaneContext& context = core.lanes().context();
  storage::MessageView view;
  view.origin = core.publisher().next_origin();
  view.stamp.received_at = context.wall;
  if (message.expiry) view.expires_at = context.store_now + StoreMillis{*message.expiry} * 1000;
  view.qos = static_cast<std::uint8_t>(message.qos);
  view.retain = message.retain;
  view.topic = message.topic;
  view.properties = message.properties;
  view.payload = message.payload;
  return view;
}

}  // namespace

QueuePlace find_queue_place(ShardCore& core, BytesView client_id) {
  const Client* const client =
      core.lanes().lane(cluster::lane_of(client_id)).find_client(client_id);
  if (client == nullptr || !client->session) return {};
  return {client->session->queue.acked_through(), client->session->queue.last()};
}

void survey_clients(ShardCore& core, const ClientQuery& query, ClientSurvey& survey) {
  const ShardCounters& all = core.counters();
  survey.drops += all.dropped_queue_full - core.lanes().parts().queues.dropped_for_clients() +
                  all.dropped_expired + all.dropped_slow + all.dropped_lost +
                  all.dropped_node_slow + all.denied_publishes + all.refused_disk_full;
  if (query.patterns.empty()) return;
  for (const auto& c : core.front().connections()) {
    const auto matches = [&](const Bytes& pattern) {
      return matches_device(pattern, c->client_id);
    };
    if (!c->is_live() || c->peer.own_bridge || c->handshake.client_id_assigned ||
        std::ranges::none_of(query.patterns, matches) || !has_state_topics(c->client_id))
      continue;
    survey.clients[c->client_id] = {
        c->id, subscribed_qos(core, *c, state_topic(c->client_id, "delta")).has_value()};
  }
  for (const auto& [device, topic] : query.commands) {
    storage::MessageView command;
    command.topic = topic;
    const auto takers = find_takers(core, device, command);
    if (!takers.empty()) survey.ready.insert(device);
    if (is_command(core.settings().reserved_prefix(), false, topic)) continue;
    ClientSurvey::FilterDepths& depths = survey.depths[device];
    depths.offline = std::max(depths.offline, offline_filter_depth(core, topic));
    for (const auto& [c, qos] : takers)
      depths.ready = std::max(depths.ready, filter_depth(filters_of_connection(core, *c), topic));
  }
}

void watch_replies(ShardCore& core, const CommandHandover& command,
                   const std::function<void(Bytes)>& on_reply) {
  core.front().handed_commands().watch(command.message.topic + "/reply",
                                       [on_reply](BytesView payload) { on_reply(Bytes{payload}); });
}

void hand_over(ShardCore& core, const CommandHandover& command,
               const std::function<void(bool)>& done) {
  storage::MessageView view = view_of_bridged(core, command.message);
  for (const auto& [c, qos] : find_takers(core, command.device, view)) {
    view.qos = qos;
    if (qos != 0 && c->is_persistent())
      core.lanes().parts().clients.add_orphan(*session_of_connection(core, *c));
    core.front().handed_commands().write(c->id, view, done);
  }
}

void store_bridge_letter(ShardCore& core, BytesView client_id, const Undeliverable& letter,
                         std::uint64_t request) {
  storage::MessageView view = view_of_bridged(core, letter.message);
  view.sender = letter.sender;
  const hop::StreamAppend append{cluster::lane_of(letter.sender),
                                 Bytes{dead_letter_stream},
                                 letter.sender,
                                 static_cast<std::uint8_t>(StreamNote::refused),
                                 bridge_note(client_id) + ": " + letter.reason,
                                 storage::Message::make(view),
                                 Repeat::none,
                                 {}};
  core.publisher().append({append}, {Waiter::Kind::request, request, 0});
}

void requeue_for_bridge(ShardCore& core, hop::StreamAppend& append) {
  LaneShard& lanes = core.lanes();
  const Client* const bridge = lanes.lane(append.lane).find_client(append.key);
  if (bridge == nullptr || !bridge->session)
    return lanes.streams().to_dead_letters(
        std::move(append), StreamNote::refused,
        "the bridge has no persistent session; set local_cleansession false");
  // Its place in the queue is new, so only its claim of age keeps it behind newer reports.
  storage::MessageView view = append.message.message->view();
  const WallMillis now = lanes.context().wall;
  Bytes properties{view.properties};
  mqtt::add_age(properties, now - std::min(now, std::exchange(view.stamp.received_at, now)));
  view.properties = properties;
  view.origin = core.publisher().next_origin();
  const auto options = static_cast<std::uint8_t>(view.qos | (view.retain ? retain_flag : 0));
  const Delivery delivery{Route::Kind::session, append.lane, bridge->session->number, options, {}};
  hop::PublishTo publish{storage::Message::make(view), {delivery}, append.repeat, append.reply};
  lanes.on(publish, core.live());
}

}  // namespace naru::broker
