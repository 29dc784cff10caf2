// broker/bridge/command_relay.cpp
#include "broker/bridge/command_relay.hpp"

#include <algorithm>
#include <array>

#include "broker/mqtt/command_address.hpp"
#include "broker/mqtt/encoder.hpp"
#include "broker/mqtt/filters.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/mqtt/user_properties.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/json/device_json.hpp"
#include "storage/base/invariant.hpp"

namespace naru::broker {

namespace {

constexpr Millis idle_query_interval{1'000}, busy_query_interval{100};
constexpr Millis reply_head_start{300};  // In which a reply should leave through the queue.
constexpr Seconds report_lifetime{300};  // Longer than a dead connection goes unnoticed.
constexpr std::size_t reports_max = 512, early_reply_bytes_max = 8 << 10;
constexpr std::size_t waiting_max = 10'000;  // Devices, and commands of each.
constexpr Seconds prompt_answer{5}, prompt_guard{2}, link_jitter{1}, handover_pause{2};
constexpr std::size_t small_command_bytes = 512;
constexpr int refusals_max = 3;

// The queued copies of earlier progress come later, and would replace the result of an early one.
BytesView without_progress(BytesView reply) {
  static const std::array paths = {JsonPath{Bytes{"state"}}};
  std::array<JsonSpan, 1> found;
  Result<Bytes> repaired;
  Bytes scratch;
  const bool is_running = scan_device_json(reply, paths, found, repaired) &&
                          found[0].kind == JsonSpan::Kind::text &&
                          said(found[0], scratch) == "running";
  return is_running ? R"({"state":"running"})" : reply;
}

}  // namespace

void CommandRelay::on_connack(const mqtt::Connack& connack) {
  prefix_ = find_user_property(connack.user_properties, mqtt::commands_property).value_or("");
  own_id_ = find_user_property(connack.user_properties, mqtt::id_property).value_or("");
}

void CommandRelay::begin(Instant connected_at, Instant now) {
  // An answer on an earlier connection proves nothing about a guard now.
  NARU_INVARIANT(devices_.empty() && attached_.empty());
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
  connected_at_ = connected_at;
  query_due_ = now;
  reports_gaps_ = !own_id_.empty();
  report_gap(now);
  if (!is_active_) return;
  for (Report& each : reports_) each.is_sent = false;
  on_time(now);
  if (own_id_.find_first_of("/+#") == Bytes::npos) send(mqtt::gateway_topic(own_id_, "attach"), {});
}

// A bridge's `clock` request marks a gap. It also dates a backlog although the CONNECT was slow.
void CommandRelay::report_gap(Instant now) {
  if (!reports_gaps_) return;
  last_gap_ = now;
  for (auto& [name, device] : devices_) device.request.was_behind = true;
  const bool is_level = own_id_.find_first_of("/+#") == Bytes::npos;
  send(mqtt::gateway_topic(is_level ? BytesView{own_id_} : "-", "clock"), {}, mqtt::queued_property,
       std::to_string((now - connected_at_) / Millis{1}));
}

void CommandRelay::end() {
  is_active_ = reports_gaps_ = false;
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
    if (rest != "detached") return false;
    devices_.erase(device);
    if (publish.payload == mqtt::erased_payload) attached_.erase(device);  // Until the next survey.
    return true;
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
    note(device, {Bytes{address->id}, std::move(*topic), expires_at, publish.payload.size()},
         publish, now);
  }
  return true;
}

void CommandRelay::Command::learn(const mqtt::Publish& copy, bool is_next) {
  if (const auto guard = mqtt::find_user_property(copy.properties, mqtt::guarded_property)) {
    is_guarded = true;
    may_be_overtaken = *guard == mqtt::waiting_guard;
  }
  if (is_next && copy.payload.size() > small_command_bytes) payload = copy.payload;
}

CommandRelay::Command* CommandRelay::Device::find(BytesView id) {
  const auto found = std::ranges::find(commands, id, &Command::id);
  return found == commands.end() ? nullptr : &*found;
}

CommandRelay::Command* CommandRelay::Device::find_next(bool is_behind) {
  for (Command& each : commands) {
    if (!is_behind || !each.is_guarded) return &each;
    if (!each.may_be_overtaken) break;
  }
  return nullptr;
}

// An attach brings all pending commands in their order, with QoS 0, and before the answer to any
// later request. A newer command can have come before them, so each such notice goes to the end.
void CommandRelay::note(const Bytes& device, Command command, const mqtt::Publish& notice,
                        Instant now) {
  if (devices_.size() == waiting_max && !devices_.contains(device)) return;
  std::deque<Command>& commands = devices_[device].commands;
  NARU_INVARIANT(devices_.size() <= waiting_max);
  if (const auto known = std::ranges::find(commands, command.id, &Command::id);
      known != commands.end()) {
    if (notice.qos != mqtt::Qos::at_most_once) return;
    command.payload = std::move(known->payload);
    commands.erase(known);
  }
  command.learn(notice, commands.empty());
  if (commands.size() < waiting_max) commands.push_back(std::move(command));
  query_due_ = now;
}

void CommandRelay::forget(const Bytes& device, BytesView id, Instant now) {
  const auto found = devices_.find(device);
  if (found == devices_.end()) return;
  found->second.request = {};
  found->second.next_request_at = now;
  std::erase_if(found->second.commands, [id](const Command& each) { return each.id == id; });
  if (found->second.commands.empty()) devices_.erase(found);
  query_due_ = now;
}

void CommandRelay::request_next(const Bytes& name, Device& device, Instant now) {
  const bool is_behind = backlog_.is_behind(now);
  const Command* const command = device.find_next(is_behind);
  if (command == nullptr) return;
  Bytes tag = std::to_string(++requests_);
  if (!command->payload.empty()) tag += ':' + encode_hex(sha256(command->payload));
  send(mqtt::open_commands_topic(name), command->id, mqtt::request_property, tag);
  device.request = {std::move(tag), command->id, now, is_behind, publishes_};
  // A second request must not queue another download behind one of 250 bytes a second.
  device.next_request_at =
      now + prompt_answer + Millis{command->payload.empty() ? command->bytes * 4 : 0};
}

// No guard sees the reports that follow its request, so those must still be recent. One slow answer
// can be a stall. After a second one like it, the link allows no later check.
bool CommandRelay::has_guard_missed_reports(const Request& request, Duration last_round_trip,
                                            Instant now) const {
  const Duration limit = std::max<Duration>(prompt_guard, last_round_trip + link_jitter);
  return request.was_behind || backlog_.is_behind(now) ||
         (publishes_ != request.publishes && now - request.sent_at > limit);
}

void CommandRelay::on_answer(const Bytes& device, BytesView tag, const mqtt::Publish& answer,
                             Instant now) {
  const auto found = devices_.find(device);
  if (found == devices_.end() || tag.empty() || found->second.request.tag != tag) return;
  const Request request = std::exchange(found->second.request, {});
  found->second.next_request_at = now;
  Command* const command = found->second.find(request.id);
  if (command == nullptr || answer.payload.empty()) return forget(device, request.id, now);
  command->learn(answer, true);
  const Duration last_round_trip = std::exchange(command->round_trip, now - request.sent_at);
  if (command != found->second.find_next(request.was_behind) ||
      (command->is_guarded && has_guard_missed_reports(request, last_round_trip, now)))
    return;
  const auto waited = static_cast<std::uint32_t>((now - request.sent_at) / Seconds{1});
  const std::uint32_t expiry = answer.expiry.value_or(0);
  if (now - request.sent_at > prompt_answer || expiry <= waited) return;
  const BytesView payload =
      tag.ends_with(answer.payload) ? BytesView{command->payload} : answer.payload;
  BridgeMessage message{command->local_topic, {}, Bytes{payload}, expiry - waited};
  mqtt::copy_properties_without(answer.properties, mqtt::hop_properties, message.properties);
  NARU_INVARIANT(!handed_.contains(device));  // A device gets one command at a time.
  handed_.insert(device);
  handovers_.push_back({device, command->id, std::move(message)});
}

// A ready client that never takes a command has too small a packet size for it. The attach for the
// device's next connection brings the command again.
void CommandRelay::on_handed(const Bytes& device, const Bytes& id, bool is_acknowledged,
                             Instant now) {
  handed_.erase(device);
  if (is_acknowledged) {
    report({mqtt::gateway_topic(device, "delivered"), id, false, now}, now);
    return forget(device, id, now);
  }
  const auto found = devices_.find(device);
  Command* const command = found == devices_.end() ? nullptr : found->second.find(id);
  if (command == nullptr) return;
  found->second.next_request_at = now + handover_pause;
  if (attached_.contains(device) && ++command->refusals == refusals_max) forget(device, id, now);
}

// ---- local clients -----------------------------------------------------------------------------

std::optional<ClientQuery> CommandRelay::take_query(Instant now) {
  if (!reports_gaps_ || is_querying_ || now < query_due_) return std::nullopt;
  is_querying_ = true;
  query_due_ = now + (devices_.empty() ? idle_query_interval : busy_query_interval);
  if (!is_active_) return ClientQuery{};
  ClientQuery query{settings_.devices, {}};
  query.patterns.push_back(own_id_);
  std::map<Bytes, Bytes> expired;
  for (const auto& [name, device] : devices_) {
    NARU_INVARIANT(!device.commands.empty());
    const Command& next = device.commands.front();
    if (next.expires_at < now) expired[name] = next.id;
    query.commands[name] = next.local_topic;
  }
  for (const auto& [device, id] : expired) forget(device, id, now);
  return query;
}

void CommandRelay::on_survey(ClientSurvey survey, Instant now) {
  is_querying_ = false;
  if (std::exchange(drops_, survey.drops) != survey.drops) report_gap(now);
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
    if (now >= device.next_request_at && !handed_.contains(name) && survey.is_ready(name))
      request_next(name, device, now);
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
  if (!remote_topic.ends_with("/reply")) {
    ++publishes_;
    return;
  }
  std::erase_if(reports_, [&](const Report& each) {
    return each.topic == remote_topic && each.payload == payload;
  });
}

void CommandRelay::report(Report next, Instant now) {
  if (reports_.size() == reports_max) reports_.pop_front();
  reports_.push_back(std::move(next));
  NARU_INVARIANT(reports_.size() <= reports_max);
  on_time(now);
}

void CommandRelay::on_time(Instant now) {
  if (!is_active_) return;
  std::erase_if(reports_, [now](const Report& each) {
    return each.is_sent && now - each.due > report_lifetime;
  });
  for (Report& each : reports_) {
    if (each.due > now || std::exchange(each.is_sent, true)) continue;
    if (each.is_reply) {
      send(each.topic, without_progress(each.payload), mqtt::early_property);
    } else {
      send(each.topic, each.payload);
    }
  }
}

Instant CommandRelay::next_deadline() const {
  if (!reports_gaps_) return Instant::never();
  Instant next = is_querying_ ? Instant::never() : query_due_;
  for (const Report& each : reports_) {
    if (is_active_ && !each.is_sent) next = std::min(next, each.due);
  }
  return next;
}

}  // namespace naru::broker
