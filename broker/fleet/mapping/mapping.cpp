// broker/fleet/mapping/mapping.cpp
#include "broker/fleet/mapping/mapping.hpp"

#include <algorithm>

#include "broker/text/json/device_json.hpp"
#include "broker/text/utf8.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t mapped_topic_bytes = 1'024;

Result<ResultTopic> parse_result_topic(const MappingText& text, BytesView rest) {
  ResultTopic topic{{}, std::nullopt, text.match, text.via};
  const auto levels = static_cast<std::size_t>(std::ranges::count(rest, '/')) + 1;
  for (std::size_t level = 0; level < levels; ++level) {
    const BytesView name = take_until(rest, '/');
    const bool is_device = name == "${device}" && !topic.device_level;
    if (is_device) topic.device_level = level;
    topic.filter.append(level == 0 ? "" : "/").append(is_device ? "+" : name);
  }
  if (topic.filter.find('$') != Bytes::npos || !mqtt::valid_filter(topic.filter)) {
    return Error{
        Errc::invalid,
        "it must be a topic filter without '$', in which one whole level may be ${device}"};
  }
  if (!text.via.empty() && !topic.device_level)
    return Error{Errc::invalid, "with via, one level must be ${device}"};
  return topic;
}

// A payload that is not JSON, such as ON, counts as a string. Returns nothing for binary data.
std::optional<Bytes> json_of_result(BytesView payload) {
  if (is_json(payload)) return Bytes{payload};
  if (Result<Bytes> repaired = repair_device_json(payload)) return std::move(*repaired);
  if (!is_utf8(payload)) return std::nullopt;
  Bytes text;
  append_json_text(text, payload);
  return text;
}

// The payload is `online` or `offline`, alone or as the member `state` of an object.
Sighting parse_availability(BytesView payload) {
  const BytesView state = is_json(payload) ? json_value_at(payload, {"state"}).raw : payload;
  if (state == "online" || state == R"("online")") return Sighting::online;
  return state == "offline" || state == R"("offline")" ? Sighting::offline : Sighting::none;
}

}  // namespace

Result<Mapping> Mapping::compile(const MappingText& text, BytesView* at) {
  const auto fail = [at](const char* option, const Bytes& why) {
    if (at != nullptr) *at = option;
    return Error{Errc::invalid, option + (": " + why)};
  };
  if (text.match.empty() || !std::ranges::all_of(text.match, is_device_pattern))
    return fail("match", "give a pattern of device ids without '/', '+' and '#', such as plug*");
  if (std::ranges::count(text.commands, "*") != 0)
    return fail("command", "it has no wildcard; leave it out to map every command");
  if (text.topic.empty()) return fail("topic", "give one, such as cmnd/${device}/POWER");
  Result<CommandTemplate> topic = CommandTemplate::parse_topic(text.topic);
  if (!topic) return fail("topic", topic.error().text);
  Result<CommandTemplate> payload = CommandTemplate::parse_payload(
      text.payload.empty() ? "${coalesce(command.payload, '')}" : text.payload);
  if (!payload) return fail("payload", payload.error().text);
  Mapping mapping{text, std::move(*topic), std::move(*payload)};
  if (!text.availability.empty()) {
    if (text.via.empty())
      return fail("availability", "it needs via; a device that connects itself has presence");
    Result<ResultTopic> availability = parse_result_topic(text, text.availability);
    if (!availability) return fail("availability", availability.error().text);
    mapping.availability_ = std::move(*availability);
  }
  if (text.result.empty()) {
    if (text.succeeded_when.empty() && text.failed_when.empty()) return mapping;
    return fail("result", "a condition needs the topic of the result");
  }
  Result<ResultTopic> result = parse_result_topic(text, text.result);
  if (!result) return fail("result", result.error().text);
  mapping.result_ = std::move(*result);
  if (text.succeeded_when.empty())
    return fail("succeeded_when", "a result needs it, such as result.POWER = 'ON'");
  Result<ResultCondition> condition = ResultCondition::parse(text.succeeded_when);
  if (!condition) return fail("succeeded_when", condition.error().text);
  mapping.succeeded_ = std::move(*condition);
  if (text.failed_when.empty()) return mapping;
  condition = ResultCondition::parse(text.failed_when);
  if (!condition) return fail("failed_when", condition.error().text);
  mapping.failed_ = std::move(*condition);
  return mapping;
}

bool Mapping::covers(const CommandRow& command) const {
  return matches_any_device(text_.match, command.device) &&
         (text_.commands.empty() || std::ranges::count(text_.commands, command.name) != 0);
}

Result<Mapping::Outline> Mapping::outline(const CommandRow& command) const {
  const Bytes document = mapping_document(command);
  Result<Bytes> topic = topic_.fill(document);
  if (!topic) return topic.error();
  if (topic->size() > mapped_topic_bytes)
    return Error{Errc::invalid, "the topic would exceed 1,024 bytes"};
  const Result<Bytes> payload = payload_.fill(document);
  if (!payload) return payload.error();
  return Outline{std::move(*topic), payload->size()};
}

Result<Bytes> Mapping::payload_of(const verdict::Send& send) const {
  return payload_.fill(mapping_document(send.command()));
}

std::optional<Mapping::Outcome> Mapping::judge(const CommandRow& command,
                                               const storage::MessageView& message) const {
  if (!result_ || result_->device_of(message.topic, message.sender) != command.device)
    return std::nullopt;
  std::optional<Bytes> result = json_of_result(message.payload);
  if (!result) return std::nullopt;
  const Bytes document = mapping_document(command, *result);
  if (failed_ && failed_->holds(document)) return Outcome{CommandState::failed, std::move(*result)};
  if (!succeeded_ || !succeeded_->holds(document)) return std::nullopt;
  return Outcome{CommandState::succeeded, std::move(*result)};
}

Sighting Mapping::sighting_of(BytesView device, const storage::MessageView& message) const {
  const auto is_on = [&](const std::optional<ResultTopic>& topic) {
    return topic && topic->device_of(message.topic, message.sender) == device;
  };
  const bool is_availability = is_on(availability_);
  if (text_.via.empty() || (!is_availability && !is_on(result_))) return Sighting::none;
  if (message.payload.empty()) return Sighting::removed;
  return is_availability ? parse_availability(message.payload) : Sighting::report;
}

const Mapping* MappingSet::find(const CommandRow& command) const {
  const auto found =
      std::ranges::find_if(mappings_, [&](const Mapping& each) { return each.covers(command); });
  return found != mappings_.end() ? &*found : nullptr;
}

std::vector<Bytes> MappingSet::names_of(BytesView device) const {
  std::vector<Bytes> names;
  for (const Mapping& each : mappings_) {
    if (!matches_any_device(each.text().match, device)) continue;
    for (const Bytes& name : each.text().commands) {
      if (std::ranges::count(names, name) == 0) names.push_back(name);
    }
  }
  return names;
}

std::vector<ResultTopic> MappingSet::result_topics() const {
  std::vector<ResultTopic> topics;
  for (const Mapping& each : mappings_) {
    if (const auto& topic = each.result_topic()) topics.push_back(*topic);
    if (const auto& topic = each.availability_topic()) topics.push_back(*topic);
  }
  return topics;
}

std::set<Bytes> MappingSet::programs() const {
  std::set<Bytes> names;
  for (const Mapping& each : mappings_) {
    if (!each.text().via.empty()) names.insert(each.text().via);
  }
  return names;
}

bool MappingSet::is_served_by(BytesView device, BytesView program) const {
  return std::ranges::any_of(mappings_, [&](const Mapping& each) {
    return each.text().via == program && matches_any_device(each.text().match, device);
  });
}

Sighting MappingSet::sighting_of(BytesView device, const storage::MessageView& message) const {
  Sighting found = Sighting::none;
  bool has_availability = false;
  for (const Mapping& each : mappings_) {
    if (found == Sighting::none) found = each.sighting_of(device, message);
    has_availability |= each.availability_topic() && matches_any_device(each.text().match, device);
  }
  return found == Sighting::report && !has_availability ? Sighting::online : found;
}

}  // namespace naru::broker
