// broker/bridge/command_relay.cpp
#include "broker/bridge/command_relay.hpp"

#include <algorithm>

#include "broker/mqtt/command_address.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/filters.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/mqtt/user_properties.hpp"

namespace naru::broker {

namespace {

constexpr Millis idle_query_interval{1'000}, busy_query_interval{100};
constexpr Millis reply_head_start{300};  // In which a reply should leave through the queue.
constexpr Seconds report_lifetime{300};  // Longer than a dead connection goes unnoticed.
constexpr std::size_t reports_max = 512, early_reply_bytes_max = 8 << 10;
constexpr std::size_t waiting_max = 10'000;  // Devices, and commands of each.

}  // namespace

void CommandRelay::on_connack(const mqtt::Connack& connack) {
  prefix_ = find_user_property(connack.user_properties, mqtt::commands_property).value_or("");
  own_id_ = find_user_property(connack.user_properties, mqtt::id_property).value_or("");
}

void CommandRelay::begin(Instant now) {
  const auto is_for_devices = [this](const TopicRule& rule) {
    const Bytes filter = rule.filter(Side::remote);
    return rule.leads_from(Side::remote) &&
           (filter.starts_with("$state/") ||
            (!prefix_.empty() && mqtt::filters_overlap(filter, command_topic(prefix_, "+", "+"))));
  };
  is_active_ =
      settings_.relays_commands && !own_id_.empty() &&
      (!settings_.devices.empty() || std::ranges::any_of(settings_.topics, is_for_devices));
  backlog_ = BacklogWatch{now};
  if (!is_active_) return;
  for (Report& each : reports_) each.is_sent = false;
  on_time(now);
  if (own_id_.find_first_of("/+#") == Bytes::npos) send(mqtt::gateway_topic(own_id_, "attach"), {});
  query_due_ = now;
}

void CommandRelay::end() {
  is_active_ = false;
  devices_.clear();
  attached_.clear();
}

void CommandRelay::send(BytesView topic, BytesView payload, BytesView property, BytesView value) {
  Bytes properties;
  if (!property.empty()) mqtt::append_user_property(properties, property, value);
  mqtt::encode_publish(output_, mqtt::Version::v5, {}, topic, properties, payload);
}

// ---- commands ----------------------------------------------------------------------------------

bool CommandRelay::take(const mqtt::Publish& publish, Instant now) {
  if (!is_active_ || publish.qos == mqtt::Qos::exactly_once) return false;
  BytesView rest = publish.topic;
  if (take_prefix(rest, "$gateway/")) {
    const Bytes device{take_until(rest, '/')};
    if (rest == "detached") devices_.erase(device);
    return rest == "detached";
  }
  const auto address = parse_command_topic(prefix_, publish.topic);
  if (!address || !address->is_command()) return false;
  const Bytes device{address->device};
  std::optional<Bytes> topic = map_topic(settings_.topics, Side::remote, publish.topic);
  if (!topic || !mqtt::valid_topic(*topic)) return false;
  if (const auto tag = mqtt::find_user_property(publish.properties, mqtt::request_property)) {
    on_answer(device, *tag, publish, now);
  } else {
    const Instant expires_at = now + Seconds{publish.expiry.value_or(0)} + Seconds{1};
    note(device, {Bytes{address->id}, std::move(*topic), expires_at, publish.payload.size()}, now);
  }
  return true;
}

void CommandRelay::note(const Bytes& device, Command command, Instant now) {
  if (devices_.size() == waiting_max && !devices_.contains(device)) return;
  std::deque<Command>& commands = devices_[device].commands;
  if (commands.size() < waiting_max && std::ranges::count(commands, command.id, &Command::id) == 0)
    commands.push_back(std::move(command));
  query_due_ = now;
}

void CommandRelay::forget(const Bytes& device, BytesView id, Instant now) {
  const auto found = devices_.find(device);
  if (found == devices_.end()) return;
  found->second.request.clear();
  std::erase_if(found->second.commands, [id](const Command& each) { return each.id == id; });
  if (found->second.commands.empty()) devices_.erase(found);
  query_due_ = now;
}

// A large command gets the time that it takes at 2 KB a second.
bool CommandRelay::is_prompt(const Device& device, Instant now) {
  return now - device.requested_at <= Seconds{5} + Millis{device.commands.front().bytes / 2};
}

void CommandRelay::on_answer(const Bytes& device, BytesView tag, const mqtt::Publish& answer,
                             Instant now) {
  const auto found = devices_.find(device);
  if (found == devices_.end() || tag.empty() || found->second.request != tag) return;
  found->second.request.clear();
  const Command command = found->second.commands.front();
  if (answer.payload.empty()) return forget(device, command.id, now);
  if (mqtt::find_user_property(answer.properties, mqtt::guarded_property)) {
    found->second.commands.front().is_guarded = true;
    if (found->second.was_behind || backlog_.is_behind(now)) return;
  }
  const auto waited = static_cast<std::uint32_t>((now - found->second.requested_at) / Seconds{1});
  const std::uint32_t expiry = answer.expiry.value_or(0);
  if (!is_prompt(found->second, now) || expiry <= waited) return;
  BridgeMessage message{command.local_topic, {}, Bytes{answer.payload}, expiry - waited};
  mqtt::copy_properties_without(answer.properties, mqtt::hop_properties, message.properties);
  handed_.insert(device);
  handovers_.push_back({device, command.id, std::move(message)});
}

// A handover that has failed, as for a client's packet size, is not repeated at once.
void CommandRelay::on_handed(const Bytes& device, const Bytes& id, bool is_acknowledged,
                             Instant now) {
  handed_.erase(device);
  if (is_acknowledged) {
    report({mqtt::gateway_topic(device, "delivered"), id, false, now}, now);
    forget(device, id, now);
  } else if (const auto found = devices_.find(device); found != devices_.end()) {
    found->second.request = std::to_string(++requests_);
  }
}

// ---- local clients -----------------------------------------------------------------------------

std::optional<ClientQuery> CommandRelay::take_query(Instant now) {
  if (!is_active_ || is_querying_ || now < query_due_) return std::nullopt;
  is_querying_ = true;
  query_due_ = now + (devices_.empty() ? idle_query_interval : busy_query_interval);
  ClientQuery query{settings_.devices, {}};
  query.patterns.push_back(own_id_);
  std::map<Bytes, Bytes> expired;
  for (const auto& [name, device] : devices_) {
    const Command& next = device.commands.front();
    if (next.expires_at < now) expired[name] = next.id;
    query.commands[name] = next.local_topic;
  }
  for (const auto& [device, id] : expired) forget(device, id, now);
  return query;
}

void CommandRelay::on_survey(ClientSurvey survey, Instant now) {
  is_querying_ = false;
  if (!is_active_) return;
  for (const auto& [id, client] : attached_) {
    if (survey.clients.contains(id) || id == own_id_) continue;
    send(mqtt::gateway_topic(id, "detach"), {});
    devices_.erase(id);
  }
  for (const auto& [id, client] : survey.clients) {
    const auto known = attached_.find(id);
    if (known == attached_.end() || known->second != client)
      send(mqtt::gateway_topic(id, "attach"), {});
  }
  attached_ = std::move(survey.clients);
  for (auto& [name, device] : devices_) {
    const bool is_requested = !device.request.empty() && is_prompt(device, now);
    if (is_requested || handed_.contains(name) || !survey.ready.contains(name)) continue;
    device.was_behind = backlog_.is_behind(now);
    if (device.was_behind && device.commands.front().is_guarded) continue;
    device.request = std::to_string(++requests_);
    device.requested_at = now;
    send(mqtt::open_commands_topic(name), device.commands.front().id, mqtt::request_property,
         device.request);
  }
}

// ---- reports -----------------------------------------------------------------------------------

void CommandRelay::on_reply(const Bytes& device, const Bytes& id, Bytes payload, Instant now) {
  Bytes topic = command_topic(prefix_, device, id) + "/reply";
  const bool leads_out = std::ranges::any_of(settings_.topics, [&](const TopicRule& rule) {
    return rule.leads_from(Side::local) && mqtt::filter_matches(rule.filter(Side::remote), topic);
  });
  if (leads_out && payload.size() <= early_reply_bytes_max)
    report({std::move(topic), std::move(payload), true, now + reply_head_start}, now);
}

void CommandRelay::on_sent(BytesView remote_topic, BytesView payload) {
  if (!remote_topic.ends_with("/reply")) return;
  std::erase_if(reports_, [&](const Report& each) {
    return each.topic == remote_topic && each.payload == payload;
  });
}

void CommandRelay::report(Report next, Instant now) {
  if (reports_.size() == reports_max) reports_.pop_front();
  reports_.push_back(std::move(next));
  on_time(now);
}

void CommandRelay::on_time(Instant now) {
  if (!is_active_) return;
  std::erase_if(reports_, [now](const Report& each) {
    return each.is_sent && now - each.due > report_lifetime;
  });
  for (Report& each : reports_) {
    if (each.due > now || std::exchange(each.is_sent, true)) continue;
    send(each.topic, each.payload, each.is_reply ? mqtt::early_property : BytesView{});
  }
}

Instant CommandRelay::next_deadline() const {
  if (!is_active_) return Instant::never();
  Instant next = is_querying_ ? Instant::never() : query_due_;
  for (const Report& each : reports_) {
    if (!each.is_sent) next = std::min(next, each.due);
  }
  return next;
}

}  // namespace naru::broker
