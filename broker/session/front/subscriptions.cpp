#include "broker/session/front/subscriptions.hpp"

#include <algorithm>
#include <utility>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_route.hpp"
#include "broker/session/context/filter_quota.hpp"
#include "broker/session/context/group_identity.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/aws_clients.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/mount_point.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "broker/session/topics/device_topics.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using mqtt::PacketType;
using mqtt::ReasonCode;

namespace {

constexpr BytesView too_many_filters = "more than 65,536 topic filters";
static_assert(limits::filters_per_packet == 65'536);

mqtt::Qos granted_qos(const Connection& c, const mqtt::SubscribeEntry& entry) {
  return std::min(entry.qos, c.peer.max_qos);
}

// Returns the Subscription Options byte of MQTT 5.0 section 3.8.3.1.
std::uint8_t options_of(const Connection& c, const mqtt::SubscribeEntry& entry) {
  // An MQTT 3 bridge needs No Local and Retain As Published, and cannot ask for them.
  const bool is_v3_bridge = c.handshake.is_bridge && !c.is_v5();
  return static_cast<std::uint8_t>(
      static_cast<int>(granted_qos(c, entry)) | (entry.no_local || is_v3_bridge ? no_local : 0) |
      (entry.retain_as_published || is_v3_bridge ? retain_as_published : 0) |
      entry.retain_handling << 4);
}

bool is_failure_code(char code) { return static_cast<std::uint8_t>(code) >= 0x80; }

bool was_removed(const SubscriptionState& state, const Bytes& filter) {
  return state.removed && state.removed->contains(filter);
}

// Sends a persistent session's hop::Subscribe or hop::Unsubscribe.
template <class Request>
void send_to_lane(FrontContext& context, Connection& c, Request request) {
  if (UnansweredRequests* const unanswered = context.unanswered(c)) {
    const mqtt::PacketId id = std::exchange(request.packet_id, unanswered->new_token());
    unanswered->add_filters(request.packet_id, id, request);
  }
  context.to_leader(c.lane).emplace_back(std::move(request));
}

// Restores the client's packet id in the lane's answer. Returns false if the answer is to be
// dropped: it is the second one, or the request is about to be resent.
bool take_answer(Connection& c, mqtt::PacketId& packet_id) {
  if (!c.inbound.unanswered) return true;
  if (c.is_suspended()) return false;
  const auto own = c.inbound.unanswered->finish_filters(packet_id);
  if (own) packet_id = *own;
  return own.has_value();
}

// A new subscription gets the device's delta wherever it would get a retained message.
void request_delta(FrontContext& context, const Connection& c,
                   const std::vector<storage::FilterRow>& filters) {
  for (const storage::FilterRow& row : filters) {
    if (!row.filter.starts_with("$state/") || !has_state_topics(c.client_id)) continue;
    if (mqtt::filter_matches(row.filter, state_topic(c.client_id, "delta")))
      return context.request_delta(c);
  }
}

}  // namespace

// ---- SUBSCRIBE ---------------------------------------------------------------------------------

bool Subscriptions::on_subscribe(Connection& c, const mqtt::Frame& frame) {
  c.reading.next_has_filters = false;
  SubscriptionState& state = c.subscriptions;
  mqtt::Subscribe packet;
  const mqtt::DecodeError error = mqtt::decode_subscribe(frame, c.version, packet);
  if (error != mqtt::DecodeError::none) {
    disconnector_.on_decode_error(c, frame, error);
    return true;
  }
  if (state.joins.contains(packet.packet_id)) {
    disconnector_.on_protocol_error(c, ReasonCode::protocol_error, PacketType::subscribe,
                                    "the packet id is in use by a pending SUBSCRIBE");
    return true;
  }
  Bytes mounted;
  if (c.peer.mount_point != nullptr) mount_filters(*c.peer.mount_point, packet, mounted);
  if (!authorizer_.has_answers(c, packet)) return false;
  hop::Subscribe request{c.lane, c.id, c.session, packet.packet_id, {}, {}};
  Bytes& codes = request.codes;
  PendingJoin join;
  for (const mqtt::SubscribeEntry& entry : packet.entries) {
    if (codes.size() >= limits::filters_per_packet) {
      disconnector_.on_protocol_error(c, ReasonCode::quota_exceeded, PacketType::subscribe,
                                      too_many_filters);
      return true;
    }
    const auto code = static_cast<char>(check_filter(c, entry));
    codes.push_back(code);
    if (is_failure_code(code)) continue;
    request.filters.push_back({Bytes{entry.filter}, options_of(c, entry), packet.subscription_id});
    const storage::FilterRow& row = request.filters.back();
    if (state.removed) state.removed->erase(row.filter);
    if (mqtt::is_shared(row.filter)) join.groups.emplace_back(codes.size() - 1, row);
  }
  if (!join.groups.empty()) state.joins[packet.packet_id] = std::move(join);
  ++state.pending_subscribes;
  budget_.spend_on_filters(request.filters.size());
  if (context_.settings.fleet.aws_iot) AwsClients{context_}.on_subscribe(c, request.filters);
  if (c.is_persistent()) {
    send_to_lane(context_, c, std::move(request));
  } else {
    subscribe_clean(c, std::move(request));
  }
  return true;
}

std::uint8_t Subscriptions::check_filter(const Connection& c, const mqtt::SubscribeEntry& entry) {
  if (entry.filter.empty()) {
    context_.report_denial(c, Denial::Kind::subscribe, {},
                           "the filter is not valid after the listener's mount_point");
    return static_cast<std::uint8_t>(ReasonCode::topic_filter_invalid);
  }
  const auto levels = static_cast<std::size_t>(std::ranges::count(entry.filter, '/')) + 1;
  if (levels > context_.settings.limits.filter_levels ||
      entry.filter.size() > limits::topic_bytes) {
    constexpr auto kind = Denial::Kind::filter_levels;
    context_.report_denial(c, kind, entry.filter, why_of(kind, context_.settings));
    return static_cast<std::uint8_t>(reason_of(kind));
  }
  // As in mosquitto, an MQTT 3 subscription is accepted and delivers only what the ACL allows. A
  // shared one is checked, because a member without permission would only delay the messages.
  constexpr auto action = Denial::Kind::subscribe;
  const bool checks_acls = c.is_v5() || mqtt::is_shared(entry.filter) || c.access.is_claim();
  if ((checks_acls && !authorizer_.acls_allow(c, action, entry.filter)) ||
      !authorizer_.service_allows(c, action, entry.filter)) {
    return static_cast<std::uint8_t>(ReasonCode::not_authorized);
  }
  return static_cast<std::uint8_t>(granted_qos(c, entry));
}

void Subscriptions::subscribe_clean(Connection& c, hop::Subscribe request) {
  const ShardSettings& settings = context_.settings;
  FilterList& filters = c.subscriptions.filters;
  const bool has_memory = !settings.low_memory || c.peer.own_bridge;
  refuse_beyond_limit(filters, request.filters, request.codes,
                      has_memory ? settings.limits.subscriptions : filters.size());
  std::vector<storage::FilterRow> retained_for;
  std::vector<RouteChange> routes;
  for (const storage::FilterRow& row : request.filters) {
    const bool is_new = !filters.contains(row.filter);
    if (!is_new) retained_.forget(c.id, row.filter);
    if (!mqtt::is_shared(row.filter)) {  // A group has its own route, and no retained messages.
      Route route = route_of(c, settings.place());
      route.options = row.options;
      route.subscription_id = row.subscription_id;
      routes.push_back({true, row.filter, route});
      const int handling = row.options >> 4 & 3;
      if (handling == 0 || (handling == 1 && is_new)) retained_for.push_back(row);
    }
    filters.put(row);
  }
  routes_.change(routes);
  hop::Subscribed done{c.id, request.packet_id, std::move(request.codes), std::move(retained_for)};
  if (settings.cluster.is_alone()) {
    join_groups(c, std::move(done));
  } else {
    const Place here = settings.place();
    context_.output.hops[here].emplace_back(hop::RoutesAdded{here, std::move(done)});
  }
  if (takes_commands(settings, request.filters, c.client_id)) {
    context_.to_leader(c.lane).emplace_back(hop::CommandOffer{c.client_id, c.id});
    context_.request_unanswered(c);
  }
}

void Subscriptions::on(hop::Subscribed& subscribed) {
  Connection* const c = context_.find_live(subscribed.connection);
  if (c != nullptr && take_answer(*c, subscribed.packet_id)) join_groups(*c, std::move(subscribed));
}

void Subscriptions::join_groups(Connection& c, hop::Subscribed subscribed) {
  SubscriptionState& state = c.subscriptions;
  const bool is_over_quota =
      subscribed.codes.find(static_cast<char>(ReasonCode::quota_exceeded)) != Bytes::npos;
  if (is_over_quota && !context_.settings.low_memory) {
    context_.report_denial(c, Denial::Kind::filters_full, {},
                           why_of(Denial::Kind::filters_full, context_.settings));
  }
  const auto found = state.joins.find(subscribed.packet_id);
  if (found == state.joins.end()) return search_retained(c, std::move(subscribed));
  PendingJoin& join = found->second;
  std::erase_if(join.groups,
                [&](const auto& group) { return is_failure_code(subscribed.codes[group.first]); });
  join.codes = std::move(subscribed.codes);
  join.retained_for = std::move(subscribed.retained_for);
  // A group whose leader is unreachable learns of its members when the leader returns.
  for (const auto& [index, row] : join.groups) {
    const bool has_leader = context_.settings.leader_of(lane_of_group(row.filter)) != nowhere;
    if (!has_leader || was_removed(state, row.filter)) continue;
    ++join.missing;
    announce_member(c, MemberState::connected, row, subscribed.packet_id);
  }
  if (join.missing == 0) finish_join(c, subscribed.packet_id);
}

void Subscriptions::announce_member(Connection& c, MemberState state, const storage::FilterRow& row,
                                    mqtt::PacketId reply) {
  const Route route = route_of(c, context_.settings.place());
  hop::GroupMember member{row.filter,  route.kind,          route.place, route.owner, state,
                          row.options, row.subscription_id, 0,           0,           reply};
  member.window = std::min(c.handshake.receive_maximum, context_.settings.max_inflight);
  if (reply != 0) member.reply = c.id;
  context_.to_leader(lane_of_group(row.filter)).emplace_back(std::move(member));
}

void Subscriptions::on(const hop::GroupJoined& joined) {
  Connection* const c = context_.find_live(joined.connection);
  if (c == nullptr) return;
  const auto found = c->subscriptions.joins.find(joined.packet_id);
  if (found == c->subscriptions.joins.end() || found->second.missing == 0) return;
  if (--found->second.missing == 0) finish_join(*c, joined.packet_id);
}

void Subscriptions::finish_join(Connection& c, mqtt::PacketId packet_id) {
  PendingJoin join = std::move(c.subscriptions.joins.find(packet_id)->second);
  c.subscriptions.joins.erase(packet_id);
  search_retained(c, {c.id, packet_id, std::move(join.codes), std::move(join.retained_for)});
}

void Subscriptions::search_retained(Connection& c, hop::Subscribed subscribed) {
  SubscriptionState& state = c.subscriptions;
  --state.pending_subscribes;
  c.reading.unblock(ReadBlock::packet_order);
  std::erase_if(subscribed.retained_for,
                [&](const auto& row) { return was_removed(state, row.filter); });
  if (state.pending_subscribes == 0) state.removed.reset();
  request_delta(context_, c, subscribed.retained_for);
  if (c.is_persistent()) context_.request_unanswered(c);
  hop::RetainedQuery query{c.id, c.lane, c.session, std::move(subscribed.retained_for), {}, 0};
  if (!query.filters.empty()) c.reading.block(ReadBlock::retained_search);
  if (retained_.ask(std::move(query), subscribed)) send_suback(c, subscribed);
}

void Subscriptions::on_fences_passed(std::uint64_t ticket) {
  const auto subscribed = retained_.passed(ticket);
  if (!subscribed) return;
  if (Connection* const c = context_.find_live(subscribed->connection))
    send_suback(*c, *subscribed);
}

void Subscriptions::on_retained_started(ConnectionId id) {
  Connection* const c = context_.connections.find(id);
  if (c != nullptr) c->reading.unblock(ReadBlock::retained_search);
}

void Subscriptions::send_suback(Connection& c, const hop::Subscribed& subscribed) {
  const std::size_t before = c.output.size();
  write_suback(c, subscribed.packet_id, subscribed.codes, context_.settings);
  disconnector_.disconnect_if_too_large(c, before);
  context_.send_control_packet(c);
  context_.offer_mapped_commands(c);
}

// ---- UNSUBSCRIBE -------------------------------------------------------------------------------

void Subscriptions::on_unsubscribe(Connection& c, const mqtt::Frame& frame) {
  c.reading.next_has_filters = false;
  mqtt::Unsubscribe packet;
  const mqtt::DecodeError error = mqtt::decode_unsubscribe(frame, c.version, packet);
  if (error != mqtt::DecodeError::none) return disconnector_.on_decode_error(c, frame, error);
  std::vector<Bytes> filters;
  for (const BytesView filter : packet.filters) {
    if (filters.size() >= limits::filters_per_packet) {
      return disconnector_.on_protocol_error(c, ReasonCode::quota_exceeded, PacketType::unsubscribe,
                                             too_many_filters);
    }
    const Bytes* const mount_point = c.peer.mount_point;
    filters.push_back(mount_point != nullptr ? mount_filter(*mount_point, filter) : Bytes{filter});
  }
  budget_.spend_on_filters(filters.size());
  if (context_.settings.fleet.aws_iot) AwsClients{context_}.on_unsubscribe(c, filters);
  ++c.subscriptions.pending_unsubscribes;
  unsubscribe(c, packet.packet_id, std::move(filters));
}

void Subscriptions::unsubscribe(Connection& c, mqtt::PacketId reply, std::vector<Bytes> filters) {
  SubscriptionState& state = c.subscriptions;
  if (state.pending_subscribes != 0) {
    if (!state.removed) state.removed = std::make_unique<std::set<Bytes>>();
    state.removed->insert(filters.begin(), filters.end());
  }
  if (c.is_persistent()) {
    for (const Bytes& filter : filters) retained_.watch().unsubscribed({c.lane, c.session}, filter);
    return send_to_lane(context_, c,
                        hop::Unsubscribe{c.lane, c.id, c.session, reply, std::move(filters)});
  }
  const Place here = context_.settings.place();
  hop::Unsubscribed done{c.id, reply, {}};
  std::vector<RouteChange> routes;
  for (const Bytes& filter : filters) {
    const bool exists = state.filters.contains(filter);
    retained_.forget(c.id, filter);
    retained_.watch().unsubscribed({here, c.id}, filter);
    if (exists && mqtt::is_shared(filter)) {
      announce_member(c, MemberState::left, state.filters.at(filter).row());
    } else if (exists) {
      routes.push_back({false, filter, route_of(c, here)});
    }
    const auto code =
        state.filters.erase(filter) ? ReasonCode::success : ReasonCode::no_subscription_existed;
    done.codes.push_back(static_cast<char>(code));
  }
  routes_.change(routes);
  on(done);
}

void Subscriptions::on(const hop::Unsubscribed& unsubscribed) {
  Connection* const c = context_.find_live(unsubscribed.connection);
  mqtt::PacketId packet_id = unsubscribed.packet_id;
  if (c == nullptr || !take_answer(*c, packet_id) || packet_id == 0) return;
  --c->subscriptions.pending_unsubscribes;
  c->reading.unblock(ReadBlock::packet_order);
  // An MQTT 3 UNSUBACK cannot report a failure.
  if (!c->is_v5() && std::ranges::any_of(unsubscribed.codes, is_failure_code)) {
    return disconnector_.on_not_stored(*c);
  }
  const std::size_t before = c->output.size();
  write_unsuback(*c, packet_id, unsubscribed.codes, context_.settings);
  disconnector_.disconnect_if_too_large(*c, before);
  context_.send_control_packet(*c);
}

void Subscriptions::release(Connection& c) {
  retained_.end(c.id);
  for (const FilterView& row : c.subscriptions.filters) {
    if (mqtt::is_shared(row.filter)) {
      announce_member(c, MemberState::left, row.row());
    } else {
      routes_.abandon(row.filter, route_of(c, context_.settings.place()));
    }
  }
  c.subscriptions.filters.clear();
}

}  // namespace naru::broker
