// BridgeCore's part that begins connections: CONNECT, subscriptions, and what it tells of itself.

#include <algorithm>

#include "broker/bridge/bridge_core.hpp"
#include "broker/mqtt/bridge_path.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/topics.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

using mqtt::ReasonCode;
using mqtt::Version;

namespace {

constexpr std::uint32_t never_expires = 0xffffffff;
constexpr std::uint16_t window = 1000;  // Publishes under way in one direction.
// A 3.x broker does not say how many it takes: mosquitto 20, and it may drop what is beyond.
constexpr std::uint16_t window_of_3x = 20;
// Our subscriptions have ids that no queue of ours gives to a publish.
constexpr mqtt::PacketId first_subscribe_id = 65'535;
constexpr std::size_t subscribe_ids = 16'384;
constexpr Millis look_every{200};  // At what has waited here and is not acknowledged yet.
constexpr Seconds ask_again{5};    // For what is retained, where there was no room for it.
// When what is retained comes, as SUBSCRIBE says it (section 3.8.3.1).
constexpr std::uint8_t at_once = 0, if_new = 1, never = 2;

mqtt::PacketId subscribe_id(std::size_t number) {
  return static_cast<mqtt::PacketId>(first_subscribe_id - number % subscribe_ids);
}

bool is_version_refused(const mqtt::Connack& connack) {
  return connack.reason == ReasonCode::unsupported_protocol_version;
}

BytesView words_of(Greeting greeting) {
  if (greeting.version == Version::v5) return "MQTT 5";
  if (greeting.version == Version::v3_1)
    return greeting.as_bridge ? "MQTT 3.1, bridge" : "MQTT 3.1";
  return greeting.as_bridge ? "MQTT 3.1.1, bridge" : "MQTT 3.1.1";
}

}  // namespace

void BridgeCore::on_open(Side side, Instant now) {
  if (wished(side) == 0) return;
  if (side == Side::local) return greet_local();
  state_ = State::greeting;
  due_ = now + Seconds{30};
  heard_ = said_ = now;
  ping_delay_ = {};
  relay_.on_connect_sent(now);
  greet_remote();
}

void BridgeCore::greet_remote() {
  const bool tells = settings_.notifications && !settings_.notifications_local;
  mqtt::Connect connect;
  connect.version = greeting().version;
  connect.bridge = greeting().as_bridge;
  connect.clean_start = settings_.clean_session;
  connect.keep_alive = settings_.keep_alive_s;
  connect.client_id = settings_.remote_client_id;
  if (tells) {
    mqtt::Will& will = connect.will.emplace();
    will.topic = settings_.notification_topic;
    will.payload = "0";
    will.qos = mqtt::Qos::at_least_once;
    will.retain = true;
  }
  if (settings_.remote_user) connect.username = BytesView{*settings_.remote_user};
  if (settings_.remote_password) connect.password = BytesView{*settings_.remote_password};
  Bytes properties;
  if (connect.version == Version::v5) {
    connect.session_expiry_interval =
        settings_.session_expiry_s.value_or(settings_.clean_session ? 0 : never_expires);
    connect.receive_maximum = settings_.receive_maximum;
    connect.maximum_packet_size = settings_.local_packet_size_max;
    mqtt::append_user_property(properties, mqtt::bridge_property, settings_.node);
    mqtt::append_user_property(properties, mqtt::commands_property, "1");
    connect.user_properties = mqtt::UserProperties{properties};
  }
  mqtt::encode(connect, output(Side::remote));
}

void BridgeCore::greet_local() {
  mqtt::Connect connect;
  connect.clean_start = settings_.local_clean_session;
  connect.client_id = settings_.local_client_id;
  connect.session_expiry_interval = settings_.local_clean_session ? 0 : never_expires;
  // Nothing crosses before the remote broker is there.
  const bool prepares = state_ == State::preparing;
  connect.receive_maximum = prepares ? std::uint16_t{1} : remote_window_;
  Bytes properties;
  if (prepares) mqtt::append_user_property(properties, mqtt::only_subscribes_property, "1");
  connect.user_properties = mqtt::UserProperties{properties};
  mqtt::encode(connect, output(Side::local));
}

Bytes BridgeCore::on_connack(Side side, const mqtt::Frame& frame, Instant now) {
  const Version version = side == Side::local ? Version::v5 : greeting().version;
  mqtt::Connack connack;
  if (mqtt::decode_connack(frame, version, connack) != mqtt::DecodeError::none) {
    // A broker that does not know MQTT 5 refuses it in the words of 3.1.1.
    connack = {};
    const auto old = mqtt::decode_connack(frame, Version::v3_1_1, connack);
    if (old != mqtt::DecodeError::none || !is_version_refused(connack)) {
      return "received a malformed CONNACK";
    }
  }
  if (connack.reason != ReasonCode::success && !is_version_refused(connack)) {
    // It understood us: another way to say hello would not help.
    if (side == Side::remote) choice().keep();
    Bytes why = "connection rejected: ";
    why.append(mqtt::name(connack.reason));
    if (!connack.reason_string.empty()) why.append(": ").append(connack.reason_string);
    leave(why, now, BridgeFault::rejected);
    return {};
  }
  if (is_version_refused(connack)) return on_version_refused(side, now);
  connected_[place(side)] = true;
  const std::uint16_t most = version == Version::v5 ? window : window_of_3x;
  connack.receive_maximum = std::min(connack.receive_maximum, most);
  relay_.begin(side, version, connack);
  if (side == Side::remote) return on_remote_connack(connack, now);
  on_local_connack(connack.session_present, now);
  return {};
}

Bytes BridgeCore::on_version_refused(Side side, Instant now) {
  if (side == Side::remote && choice().on_refused()) {
    dial(now);
  } else {
    leave("the peer does not support this MQTT version", now);
  }
  return {};
}

Bytes BridgeCore::on_remote_connack(const mqtt::Connack& connack, Instant now) {
  NARU_INVARIANT(state_ == State::greeting);
  keep_alive_s_ = connack.server_keep_alive.value_or(settings_.keep_alive_s);
  remote_window_ = connack.receive_maximum;
  choice().keep();
  state_ = State::joining;
  subscribe(Side::remote);
  if (connack.session_present && settings_.attempt_unsubscribe) unsubscribe(Side::remote);
  wish(Side::local, now);
  return {};
}

void BridgeCore::on_local_connack(bool session_present, Instant now) {
  unanswered_ = 0;
  if (state_ == State::preparing) {
    subscribe(Side::local);
    if (session_present) unsubscribe(Side::local);
    notify(Side::local, false);
    if (unanswered_ == 0) finish_preparing(now);
    return;
  }
  NARU_INVARIANT(state_ == State::joining && is_connected(Side::remote));
  state_ = State::relaying;
  due_ = Instant::never();
  heard_ = now;
  schedule_.on_connected(now);
  std::ranges::fill(told_, Bytes{});
  if (settings_.addresses > 1 && !settings_.round_robin && address_ != 0) {
    probe_due_ = now + Seconds{10};
  }
  const auto is_old = [this](const TopicRule& rule) {
    return !rule.leads_from(Side::local) ||
           std::ranges::count(settings_.kept_filters, rule.filter(Side::local)) != 0;
  };
  relay_.begin_relaying(now, sent_new_ || std::ranges::all_of(settings_.topics, is_old));
  looking_ = session_present && std::ranges::any_of(settings_.topics, [](const TopicRule& rule) {
               return rule.leads_from(Side::local);
             });
  if (!session_present) subscribe(Side::local);
  if (!looking_ && unanswered_ == 0) announce();
}

void BridgeCore::announce() {
  NARU_INVARIANT(state_ == State::relaying);
  if (std::exchange(up_, true)) return;
  for (const Side side : {Side::local, Side::remote}) notify(side, true);
  report(BridgeEvent::Kind::up, Bytes{words_of(greeting())});
}

// What is retained is asked for behind what has waited: else an older message of its topic could
// follow it, and on a link that breaks again and again each connection would add all of it.
void BridgeCore::on_queue(const QueuePlace& place, Instant now) {
  if (!std::exchange(looking_, false)) return;
  if (state_ == State::idle && place.last - place.acked_through >= settings_.threshold) dial(now);
  if (state_ != State::relaying) return;
  if (!waits_through_) waits_through_ = place.last;
  if (place.acked_through >= *waits_through_) return subscribe(Side::local);
  look_due_ = now + look_every;
  announce();
}

void BridgeCore::on_local_answer(Instant now) {
  if (unanswered_ == 0 || --unanswered_ != 0) return;
  if (state_ == State::preparing) return finish_preparing(now);
  if (look_due_ == Instant::never()) sent_new_ = true;
  announce();
}

void BridgeCore::finish_preparing(Instant now) {
  prepared_ = true;
  mqtt::encode(mqtt::Disconnect{}, Version::v5, output(Side::local));
  wished_[place(Side::local)] = 0;
  connected_[place(Side::local)] = false;
  dial(now);
}

// Whether what is retained here goes out on this connection. Of a topic that leads both ways only
// where the remote broker has forgotten the bridge: else its own changes have waited there, and
// ours, which may be older, would undo them. Where nothing is retained there, nothing is missing.
bool BridgeCore::sends_retained(const TopicRule& rule) const {
  const Bytes filter = rule.filter(Side::local);
  const bool comes_back = std::ranges::any_of(settings_.topics, [&](const TopicRule& each) {
    return each.leads_from(Side::remote) && each.filter(Side::local) == filter;
  });
  const bool waits = rule.qos != mqtt::Qos::at_most_once && !settings_.local_clean_session;
  if (!waits || (settings_.outgoing_retain && !comes_back)) return true;
  const auto& kept = settings_.kept_filters;
  const bool is_new = !sent_new_ && std::ranges::find(kept, filter) == kept.end();
  return is_new || !relay_.session_present(Side::remote);
}

// One packet for each filter: some brokers take only a few in one.
void BridgeCore::send_subscribe(Side side, std::size_t number, const RemoteFilters::Entry& wanted,
                                std::uint8_t retain_handling) {
  const Version version = relay_.version(side);
  mqtt::SubscribeEntry entry{wanted.filter, wanted.qos};
  if (version == Version::v5) {
    entry.no_local = !mqtt::is_shared(wanted.filter);  // MQTT-3.8.3-4
    entry.retain_as_published = true;
    entry.retain_handling = retain_handling;
  }
  Bytes raw;
  mqtt::append_entry(raw, entry);
  const std::uint32_t id = relay_.remote_takes_ids() ? wanted.id : 0;
  mqtt::encode(mqtt::Subscribe{subscribe_id(number), id, mqtt::SubscribeEntries{raw}}, version,
               output(side));
}

void BridgeCore::subscribe(Side side) {
  if (side == Side::remote) {
    for (const RemoteFilters::Entry& each : relay_.remote_filters().entries()) {
      // What is retained comes once; again where what is published meanwhile is not kept for us.
      const bool is_kept = !settings_.clean_session && each.qos != mqtt::Qos::at_most_once;
      send_subscribe(side, subscribing_.size(), each, is_kept ? if_new : at_once);
      subscribing_.push_back(each.filter);
    }
    return;
  }
  std::size_t number = 0;
  for (const TopicRule& rule : settings_.topics) {
    if (!rule.leads_from(side)) continue;
    const bool wants_retained = state_ != State::preparing && sends_retained(rule);
    send_subscribe(side, number++, {rule.filter(side), rule.qos, 0},
                   wants_retained ? at_once : never);
    ++unanswered_;
  }
}

// From what earlier configurations had asked for.
void BridgeCore::unsubscribe(Side side) {
  const auto is_wanted = [&](BytesView filter) {
    return std::ranges::any_of(settings_.topics, [&](const TopicRule& rule) {
      return rule.leads_from(side) && rule.filter(side) == filter;
    });
  };
  std::vector<Bytes> former = settings_.kept_filters;
  if (side == Side::remote) {
    former = settings_.former_remote_filters;
    // A line that led the other way.
    for (const TopicRule& rule : settings_.topics) former.push_back(rule.filter(side));
  }
  std::size_t number = settings_.topics.size();
  for (const Bytes& filter : former) {
    if (is_wanted(filter)) continue;
    Bytes raw;
    mqtt::append_filter(raw, filter);
    mqtt::Unsubscribe packet;
    packet.packet_id = subscribe_id(number++);
    packet.filters = mqtt::Filters{raw};
    mqtt::encode(packet, relay_.version(side), output(side));
    if (side == Side::local) ++unanswered_;
  }
}

Bytes BridgeCore::on_suback(Side side, const mqtt::Frame& frame, Instant now) {
  mqtt::Suback packet;
  const mqtt::DecodeError error = mqtt::decode_suback(frame, relay_.version(side), packet);
  if (error != mqtt::DecodeError::none) return "received a malformed SUBACK";
  if (side == Side::local) {
    const bool failed = std::ranges::any_of(packet.codes, mqtt::is_failure);
    if (failed && state_ == State::relaying) look_due_ = now + ask_again;
    on_local_answer(now);
    return {};
  }
  if (subscribing_.empty()) return {};
  const Bytes filter = std::move(subscribing_.front());
  subscribing_.pop_front();
  for (const ReasonCode code : packet.codes) {
    if (!mqtt::is_failure(code)) continue;
    report(BridgeEvent::Kind::refused, filter + ": " + Bytes{mqtt::name(code)});
    // A new connection subscribes again, and the broker resends what is not acknowledged.
    if (relay_.remote_filters().drop_ids() && relay_.remote_takes_ids()) {
      part(true);
      dial(now);
    }
  }
  return {};
}

// QoS 0: a lost one is replaced by the next, and needs no packet id.
void BridgeCore::notify(Side side, bool up) {
  if (!settings_.notifications || (side == Side::remote && settings_.notifications_local)) return;
  const mqtt::PublishHead head{.retain = true};
  mqtt::encode_publish(output(side), relay_.version(side), head, settings_.notification_topic, {},
                       up ? "1" : "0");
}

}  // namespace naru::broker
