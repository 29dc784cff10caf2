// Front's part that takes subscriptions.

#include <algorithm>

#include "broker/mqtt/topics.hpp"
#include "broker/session/context/command_topic.hpp"
#include "broker/session/context/filter_quota.hpp"
#include "broker/session/front/answers.hpp"
#include "broker/session/front/connection_values.hpp"
#include "broker/session/front/front.hpp"
#include "broker/session/hop/subscription_options.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

namespace {

constexpr BytesView many_filters = "it names more than 65,536 filters";
static_assert(limits::filters_per_packet == 65'536);

mqtt::Qos granted_qos(const Connection& c, const mqtt::SubscribeEntry& entry) {
  return std::min(entry.qos, c.peer.max_qos);
}

// The subscription options byte of MQTT 5, section 3.8.3.1.
std::uint8_t options_of(const Connection& c, const mqtt::SubscribeEntry& entry) {
  // A bridge of 3.x cannot ask for these two.
  const bool bridge = c.is_bridge && c.version != mqtt::Version::v5;
  return static_cast<std::uint8_t>(
      static_cast<int>(granted_qos(c, entry)) | (entry.no_local || bridge ? no_local : 0) |
      (entry.retain_as_published || bridge ? retain_as_published : 0) | entry.retain_handling << 4);
}

}  // namespace

// The code of one filter in the SUBACK: the granted QoS, or why not.
std::uint8_t Front::judge_filter(const Connection& c, const mqtt::SubscribeEntry& entry) {
  const auto code = [](ReasonCode reason) { return static_cast<std::uint8_t>(reason); };
  const auto levels = static_cast<std::size_t>(std::ranges::count(entry.filter, '/')) + 1;
  if (levels > settings_.limits.filter_levels || entry.filter.size() > limits::topic_bytes) {
    explain(c, Denial::Kind::filter_levels, entry.filter, why_of(Denial::Kind::filter_levels));
    return code(reason_of(Denial::Kind::filter_levels));
  }
  // 3.x subscriptions are accepted, as in mosquitto, and deliver what may be read. Not to a group:
  // in its turn a member without a right would lose what is sent with QoS 0.
  const bool is_asked = c.version == mqtt::Version::v5 || mqtt::is_shared(entry.filter);
  if (c.is_ruled() && is_asked && !may(c, Denial::Kind::subscribe, entry.filter)) {
    return code(ReasonCode::not_authorized);
  }
  if (!was_granted(c, Denial::Kind::subscribe, entry.filter)) {
    return code(ReasonCode::not_authorized);
  }
  return static_cast<std::uint8_t>(granted_qos(c, entry));
}

// Asks about all filters at once.
bool Front::knows_rights(Connection& c, const mqtt::Subscribe& packet) {
  std::size_t count = 0;
  for (const mqtt::SubscribeEntry& entry : packet.entries) {
    if (++count > limits::filters_per_packet) break;  // It will be refused.
    if (c.acl && !c.acl->check_filter(subject_of(c), entry.filter).allowed) continue;
    knows_right(c, Denial::Kind::subscribe, entry.filter);
  }
  return c.rights_open == 0;
}

void Front::on_subscribe(Connection& c, const mqtt::Frame& frame) {
  c.brings_filters = false;
  mqtt::Subscribe packet;
  const mqtt::DecodeError error = mqtt::decode_subscribe(frame, c.version, packet);
  if (error != mqtt::DecodeError::none) return fail(c, frame, error);
  if (c.joining.contains(packet.packet_id)) {
    return break_off(c, ReasonCode::protocol_error, mqtt::PacketType::subscribe,
                     "its packet id is that of a SUBSCRIBE without an answer yet");
  }
  if (c.asks_rights && !knows_rights(c, packet)) return;
  std::vector<storage::FilterRow> rows;
  Bytes codes;
  Joining joining;
  for (const mqtt::SubscribeEntry& entry : packet.entries) {
    if (codes.size() >= limits::filters_per_packet) {
      return break_off(c, ReasonCode::quota_exceeded, mqtt::PacketType::subscribe, many_filters);
    }
    const std::uint8_t code = judge_filter(c, entry);
    codes.push_back(static_cast<char>(code));
    if (code >= 0x80) continue;
    rows.push_back({Bytes{entry.filter}, options_of(c, entry), packet.subscription_id});
    if (c.given_up) c.given_up->erase(rows.back().filter);
    if (mqtt::is_shared(entry.filter)) joining.groups.emplace_back(codes.size() - 1, rows.back());
  }
  if (!joining.groups.empty()) c.joining[packet.packet_id] = std::move(joining);
  ++c.subscribes_open;
  publisher_.budget().spend_on_filters(rows.size());
  hop::Subscribe wanted{c.lane,          c.id, c.session, packet.packet_id, std::move(rows),
                        std::move(codes)};
  if (c.session == 0) return subscribe_clean(c, std::move(wanted));
  to_leader(c.lane).emplace_back(std::move(wanted));
}

void Front::subscribe_clean(Connection& c, hop::Subscribe wanted) {
  const bool has_memory = !settings_.low_memory || c.peer.own_bridge;
  refuse_beyond_limit(c.filters, wanted.filters, wanted.codes,
                      has_memory ? settings_.limits.subscriptions : c.filters.size());
  const Bytes own_commands = command_topic(settings_.command_prefix, c.client_id, "x");
  bool takes_commands = false;
  std::vector<storage::FilterRow> retained_for;
  std::vector<RouteChange> routes;
  for (const storage::FilterRow& row : wanted.filters) {
    const bool is_new = !c.filters.contains(row.filter);
    const bool shared = mqtt::is_shared(row.filter);  // Its group has the route.
    if (!is_new) retained_.forget(c.id, row.filter);
    if (!shared) {
      Route route = route_of(c, settings_.place());
      route.options = row.options;
      route.subscription_id = row.subscription_id;
      routes.push_back({true, row.filter, route});
    }
    const int handling = row.options >> 4 & 3;
    if (!shared && (handling == 0 || (handling == 1 && is_new))) retained_for.push_back(row);
    takes_commands = takes_commands || brings_command(row, own_commands);
    c.filters.put(row);
  }
  routes_.change(routes);
  hop::Subscribed done{c.id, wanted.packet_id, std::move(wanted.codes), std::move(retained_for)};
  if (settings_.cluster.is_alone()) {
    answer_subscribe(c, std::move(done));
  } else {
    const Place here = settings_.place();
    output_.hops[here].emplace_back(hop::RoutesAdded{here, std::move(done)});
  }
  if (takes_commands) {
    to_leader(c.lane).emplace_back(hop::CommandOffer{c.client_id, c.id});
  }
}

void Front::on(hop::Subscribed& subscribed) {
  Connection* const c = find(subscribed.connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  answer_subscribe(*c, std::move(subscribed));
}

// Nothing is missing any more but what is retained.
void Front::finish_subscribe(Connection& c, hop::Subscribed subscribed) {
  --c.subscribes_open;
  c.packet_waits = false;
  if (c.given_up) {  // By an UNSUBSCRIBE that did not have to wait.
    std::erase_if(subscribed.retained_for,
                  [&](const auto& row) { return c.given_up->contains(row.filter); });
    if (c.subscribes_open == 0) c.given_up.reset();
  }
  hop::RetainedQuery query{c.id, c.lane, c.session, std::move(subscribed.retained_for), {}, 0};
  c.asks_retained = c.asks_retained || !query.filters.empty();
  if (!retained_.ask(std::move(query), subscribed)) return;
  suback(c, subscribed.packet_id, subscribed.codes);
}

void Front::retained_told(ConnectionId id) {
  if (Connection* const c = find(id)) c->asks_retained = false;
}

void Front::fences_passed(std::uint64_t ticket) {
  const auto subscribed = retained_.passed(ticket);
  if (!subscribed) return;
  Connection* const c = find(subscribed->connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  suback(*c, subscribed->packet_id, subscribed->codes);
}

void Front::suback(Connection& c, mqtt::PacketId id, BytesView codes) {
  const std::size_t before = c.output.size();
  write_suback(c, id, codes);
  end_if_too_large(c, before);
  touch(c);
}

void Front::on_unsubscribe(Connection& c, const mqtt::Frame& frame) {
  c.brings_filters = false;
  mqtt::Unsubscribe packet;
  const mqtt::DecodeError error = mqtt::decode_unsubscribe(frame, c.version, packet);
  if (error != mqtt::DecodeError::none) return fail(c, frame, error);
  std::vector<Bytes> filters;
  for (const BytesView filter : packet.filters) {
    if (filters.size() >= limits::filters_per_packet) {
      return break_off(c, ReasonCode::quota_exceeded, mqtt::PacketType::unsubscribe, many_filters);
    }
    filters.emplace_back(filter);
  }
  publisher_.budget().spend_on_filters(filters.size());
  ++c.unsubscribes_open;
  unsubscribe(c, packet.packet_id, std::move(filters));
}

// reply: of the UNSUBACK; 0: nobody waits for one.
void Front::unsubscribe(Connection& c, mqtt::PacketId reply, std::vector<Bytes> filters) {
  if (c.subscribes_open != 0) {
    if (!c.given_up) c.given_up = std::make_unique<std::set<Bytes>>();
    c.given_up->insert(filters.begin(), filters.end());
  }
  if (c.session != 0) {
    for (const Bytes& filter : filters) retained_.watch().unsubscribed({c.lane, c.session}, filter);
    to_leader(c.lane).emplace_back(
        hop::Unsubscribe{c.lane, c.id, c.session, reply, std::move(filters)});
    return;
  }
  hop::Unsubscribed done{c.id, reply, {}};
  std::vector<RouteChange> routes;
  for (const Bytes& filter : filters) {
    const bool known = c.filters.contains(filter);
    retained_.forget(c.id, filter);
    retained_.watch().unsubscribed({settings_.place(), c.id}, filter);
    if (known && mqtt::is_shared(filter)) {
      tell_group(c, MemberState::left, c.filters.at(filter).row(), 0);
    } else if (known) {
      routes.push_back({false, filter, route_of(c, settings_.place())});
    }
    done.codes.push_back(
        c.filters.erase(filter) ? '\0' : static_cast<char>(ReasonCode::no_subscription_existed));
  }
  routes_.change(routes);
  on(done);
}

void Front::on(const hop::Unsubscribed& unsubscribed) {
  if (unsubscribed.packet_id == 0) return;
  Connection* const c = find(unsubscribed.connection);
  if (c == nullptr || c->state != Connection::State::live) return;
  --c->unsubscribes_open;
  c->packet_waits = false;  // It is looked at again.
  const bool failed = std::ranges::any_of(
      unsubscribed.codes, [](char code) { return static_cast<std::uint8_t>(code) >= 0x80; });
  // An UNSUBACK of 3.x says yes and nothing else.
  if (failed && c->version != mqtt::Version::v5) return end_for_room(*c);
  const std::size_t before = c->output.size();
  write_unsuback(*c, unsubscribed.packet_id, unsubscribed.codes);
  end_if_too_large(*c, before);
  touch(*c);
}

}  // namespace naru::broker
