// /v1/clients and /v1/subscriptions: who is connected or has a session, and what they want.

#include <algorithm>

#include <nlohmann/json.hpp>

#include "broker/api/call/list_page.hpp"
#include "broker/api/clients/client_routes.hpp"
#include "broker/api/clients/client_walk.hpp"
#include "broker/api/clients/delivery_explanation.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/session/front/front.hpp"
#include "broker/shard/shard_core.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

constexpr NumberRange client_page{1, 1000, 100};
constexpr std::size_t kick_text_max = 200;
constexpr std::uint64_t settling_seconds = 5;  // For a client that is just coming or going.

HttpResponse no_such_client(BytesView client_id) {
  return refuse(404, "no client '" + Bytes{client_id} + "' is connected or has a session");
}

using MaybeClient = std::optional<ClientFacts>;

awaitable<MaybeClient> ask_for_guest(Control* control, Bytes client_id) {
  Question<MaybeClient> question = [client_id](ShardCore& core) {
    return find_guest(core, client_id);
  };
  auto asking = ask_all<MaybeClient>(control, std::move(question));
  std::vector<MaybeClient> parts = co_await std::move(asking);
  const auto found = std::ranges::find_if(parts, &MaybeClient::has_value);
  co_return found == parts.end() ? std::nullopt : std::move(*found);
}

// By the home of its lane, or for that node by the one that it is connected to.
awaitable<MaybeClient> ask_client(Control* control, bool guest_here, Bytes client_id) {
  if (guest_here) return ask_for_guest(control, std::move(client_id));
  Question<MaybeClient> question = [client_id](ShardCore& core) {
    return find_client(core, client_id);
  };
  return ask(control, control->shard_of(client_id), std::move(question));
}

// What the node says that a client is connected to, where that alone knows all of it.
awaitable<std::optional<HttpResponse>> ask_its_node(Control* control, Bytes target,
                                                    ClientFacts client) {
  if (!client.is_known_there) co_return std::nullopt;
  HttpRequest request = make_request("GET", std::move(target));
  set_parameter(request, of_guest, "true");
  auto passing = control->pass_on(client.node, std::move(request));
  std::optional<HttpResponse> response = co_await std::move(passing);
  if (response && response->status != 200) response.reset();
  co_return response;
}

Json ended_json(const ClientFacts& client) {
  log(Severity::notice, "session_ended", {{"client", client.client_id}, {"queued", client.queued}});
  Json body;
  body["client_id"] = client.client_id;
  body["ended"] = true;
  body["queued"] = client.queued;
  return body;
}

// Where the page after this one begins; null after the last.
Json next_of(const FoundClients& found) {
  return found.more && !found.clients.empty() ? Json(found.clients.back().client_id)
                                              : Json(nullptr);
}

// What ?filter=F (that very filter) or ?topic=T (all that match it) ask for.
Result<std::function<bool(BytesView)>> wanted_filter(const Query& query) {
  const Bytes filter = text_parameter(query, "filter");
  const Bytes topic = text_parameter(query, "topic");
  if (!filter.empty() && !topic.empty()) {
    return Error{Errc::invalid, "give a filter or a topic, not both"};
  }
  std::function<bool(BytesView)> wants = [](BytesView) { return true; };
  if (!filter.empty()) wants = [filter](BytesView each) { return each == filter; };
  if (!topic.empty()) {
    if (topic.find_first_of("+#") != Bytes::npos) {
      return Error{Errc::invalid, "topic must have no wildcards; use filter for those"};
    }
    wants = [topic](BytesView each) { return mqtt::filter_matches(each, topic); };
  }
  return wants;
}

void add_subscriptions(Json& list, const ClientFacts& client,
                       const std::function<bool(BytesView)>& wants) {
  for (const storage::FilterRow& filter : client.filters) {
    if (!wants(filter.filter)) continue;
    Json json;
    json["client_id"] = client.client_id;
    json["connected"] = client.connected;
    json.update(subscription_json(filter));
    list.push_back(std::move(json));
  }
}

Json merge_by_client(const char* list, const std::vector<Json>& parts, const Query& query) {
  const auto id_of = [](const Json& each) { return each.at("client_id").get<Bytes>(); };
  return ListPage{list, id_of,
                  static_cast<std::size_t>(*number_parameter(query, "limit", client_page))}
      .merge(parts);
}

}  // namespace

Json merge_clients(const std::vector<Json>& parts, const Query& query) {
  return merge_by_client("clients", parts, query);
}

Json merge_subscriptions(const std::vector<Json>& parts, const Query& query) {
  return merge_by_client("subscriptions", parts, query);
}

// GET /v1/clients?limit=N&after=CLIENT_ID&connected=true|false
Answer list_clients(Call call) {
  const auto limit = number_parameter(call.request.query, "limit", client_page);
  if (!limit) co_return refuse(limit.error());
  const auto connected = flag_parameter(call.request.query, "connected");
  if (!connected) co_return refuse(connected.error());
  ClientSearch query;
  query.after = text_parameter(call.request.query, "after");
  query.limit = static_cast<std::size_t>(*limit);
  if (!text_parameter(call.request.query, "connected").empty()) query.connected = *connected;
  auto finding = find_clients(call.control, std::move(query));
  const FoundClients found = co_await std::move(finding);
  Json body;
  Json& list = body["clients"] = Json::array();
  for (const ClientFacts& client : found.clients) list.push_back(client_json(client));
  body["next"] = next_of(found);
  co_return reply(body);
}

// GET /v1/clients/CLIENT_ID?topic=T
Answer get_client(Call call) {
  const Bytes client_id = call.request.path[2];
  const Bytes topic = text_parameter(call.request.query, "topic");
  if (!topic.empty() && !mqtt::valid_topic(topic))
    co_return refuse(400, "topic must be a valid topic without wildcards");
  auto asking = ask_client(call.control, call.request.query.contains(of_guest), client_id);
  const MaybeClient client = co_await std::move(asking);
  if (!client) co_return no_such_client(client_id);
  auto elsewhere = ask_its_node(call.control, call.request.target, *client);
  if (auto response = co_await std::move(elsewhere)) co_return std::move(*response);
  Json body = client_json(*client);
  body["explain"] = explain(*client);
  if (!topic.empty()) {
    auto explaining = explain_delivery(call.control, *client, topic);
    Json delivery = co_await std::move(explaining);
    body["delivery"] = std::move(delivery);
  }
  co_return reply(body);
}

// GET /v1/clients/CLIENT_ID/ban
// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature of a route.
Answer get_client_ban(Call call) {
  const Bytes client_id = call.request.path[2];
  Question<Bytes> question = [client_id](ShardCore& core) {
    const ClientFacts client = find_client(core, client_id).value_or(ClientFacts{});
    if (client.connected) return Bytes{};
    return core.front().handshake().ban_check().find_cause_by_name(client_id, client.user);
  };
  auto asking = ask<Bytes>(call.control, call.control->shard_of(client_id), std::move(question));
  const Bytes cause = co_await std::move(asking);
  Json body;
  body["explain"] = cause.empty() ? Json{} : Json("It cannot connect, because " + cause + ".");
  co_return reply(body);
}

// DELETE /v1/clients/CLIENT_ID/connection?reason=TEXT
Answer kick_client(Call call) {
  const Bytes client_id = call.request.path[2];
  const Bytes text = text_parameter(call.request.query, "reason");
  if (text.size() > kick_text_max || !mqtt::valid_utf8(text)) {
    co_return refuse(400, "reason must be a string of at most " + std::to_string(kick_text_max) +
                              " bytes without control characters");
  }
  Question<bool> question = [client_id, text](ShardCore& core) {
    const Presence* const found = core.lanes().present(client_id);
    if (found == nullptr) return false;
    const auto reason = static_cast<std::uint8_t>(mqtt::ReasonCode::administrative_action);
    core.output().hops[place_of(found->connection)].emplace_back(
        hop::Evict{found->connection, reason, text});
    return true;
  };
  auto asking = ask<bool>(call.control, call.control->shard_of(client_id), std::move(question));
  const bool kicked = co_await std::move(asking);
  if (!kicked) {
    co_return refuse(404, "client '" + client_id + "' is not connected; nothing was done");
  }
  log(Severity::notice, "client_kicked", {{"client", client_id}, {"reason", text}});
  Json body;
  body["client_id"] = client_id;
  body["kicked"] = true;
  co_return reply(body);
}

// DELETE /v1/clients/CLIENT_ID/session
Answer end_session(Call call) {
  const Bytes client_id = call.request.path[2];
  const NodeFacts facts = call.control->facts();
  for (const NodeFacts::Bridge& bridge : facts.bridges) {
    if (bridge.removed || bridge.client_id != client_id) continue;
    co_return refuse(
        409, "client '" + client_id + "' is bridge " + bridge.name +
                 "; remove its connection section from the configuration and restart narud first");
  }
  const auto is_submitted = std::make_shared<bool>(false);
  const auto end = [client_id, is_submitted](ShardCore& core, std::uint64_t request) {
    *is_submitted = core.lanes().end_session(client_id, request);
    return *is_submitted;
  };
  Patience patience{call.request, settling_seconds};
  while (true) {
    auto asking = ask_client(call.control, false, client_id);
    const MaybeClient client = co_await std::move(asking);
    if (!client || !client->session) {
      co_return refuse(404, "client '" + client_id + "' has no session; nothing was done");
    }
    if (client->connected || patience.over()) {
      co_return refuse(409,
                       "client '" + client_id +
                           "' is connected, so its session cannot be deleted; disconnect it first");
    }
    auto ending = call.control->commit(call.control->shard_of(client_id), end);
    const bool is_committed = co_await std::move(ending);
    if (!is_committed) co_return not_committed();
    if (*is_submitted) co_return reply(ended_json(*client));
    auto pausing = Patience::pause();
    co_await std::move(pausing);
  }
}

// GET /v1/subscriptions?filter=F|topic=T&client=ID&limit=CLIENTS&after=CLIENT_ID
Answer list_subscriptions(Call call) {
  const auto limit = number_parameter(call.request.query, "limit", client_page);
  if (!limit) co_return refuse(limit.error());
  const auto wants = wanted_filter(call.request.query);
  if (!wants) co_return refuse(wants.error());
  const Bytes client_id = text_parameter(call.request.query, "client");
  FoundClients found;
  if (client_id.empty()) {
    ClientSearch query;
    query.after = text_parameter(call.request.query, "after");
    query.limit = static_cast<std::size_t>(*limit);
    query.wants = *wants;
    auto finding = find_clients(call.control, std::move(query));
    found = co_await std::move(finding);
  } else {
    auto asking = ask_client(call.control, call.request.query.contains(of_guest), client_id);
    MaybeClient client = co_await std::move(asking);
    if (!client) co_return no_such_client(client_id);
    auto elsewhere = ask_its_node(call.control, call.request.target, *client);
    if (auto response = co_await std::move(elsewhere)) co_return std::move(*response);
    if (client_id > text_parameter(call.request.query, "after")) {
      found.clients.push_back(std::move(*client));
    }
  }
  Json body;
  Json& list = body["subscriptions"] = Json::array();
  for (const ClientFacts& client : found.clients) add_subscriptions(list, client, *wants);
  body["next"] = next_of(found);
  co_return reply(body);
}

}  // namespace naru::broker
