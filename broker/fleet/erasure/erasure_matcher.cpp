// broker/fleet/erasure/erasure_matcher.cpp
#include "broker/fleet/erasure/erasure_matcher.hpp"

#include <array>

#include "broker/fleet/erasure/lane_erasures.hpp"
#include "broker/fleet/erasure/stated_times.hpp"
#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/https_client_id.hpp"
#include "broker/rules/measurement_times.hpp"
#include "broker/rules/takes_topic.hpp"
#include "broker/text/unknown_time.hpp"

namespace naru::broker {
namespace {

bool has_topic_level(BytesView topic, BytesView level) {
  const auto enclose = [](BytesView text) { return Bytes{'/'}.append(text) + '/'; };
  return enclose(topic).find(enclose(level)) != Bytes::npos;
}

bool reads_topic(const Rule& rule, BytesView topic) {
  return !rule.name.empty() && takes_topic(rule, topic);
}

const RuleSet& rules_of(const RuleSnapshot& snapshot) {
  static const RuleSet none;
  return snapshot.rules ? *snapshot.rules : none;
}

// Returns the times of its receipt, by this broker and by a gateway, and those that it carries.
std::vector<MeasurementTimes::Span> times_beside_payload(const storage::MessageView& message) {
  std::vector<MeasurementTimes::Span> times =
      MeasurementTimes::from_properties(message.properties).spans();
  const WallMillis received_at = message.stamp.received_at;
  times.push_back({received_at, received_at});
  if (const WallMillis at = mqtt::gateway_time(message.properties, received_at); at != 0)
    times.push_back({at, at});
  return times;
}

// A dead letter of a rule still has the encoding in which its device has sent it.
SharedBytes decode_for_rule(const Rule& rule, const storage::MessageView& message) {
  DecodedPayload decoded{message};
  if (!decoded.decompress(rule.input.compression)) return nullptr;
  if (rule.converts_to_json() && !decoded.convert(rule.payload, rule.input)) return nullptr;
  storage::MessageView plain = message;
  plain.payload = decoded.json();
  return storage::Message::encoded_of(storage::Message::make(plain));
}

// Turns a dead letter or a redriven copy into the record that it stands for. Returns its stream.
Bytes restore_record(storage::StreamRow& row, const storage::MessageView& message,
                     BytesView stored_in, const RuleSet& rules) {
  const auto note = static_cast<StreamNote>(row.note);
  Bytes stream{stored_in};
  if (!is_dead(note) && note != StreamNote::redriven) return stream;
  const BytesView writer = parse_note_text(row.note_text).rule;
  BytesView split = split_of(note, row.note_text);
  if (const std::optional<SinkNote> sink = parse_sink_note(writer)) {
    stream = sink->stream;
    split = sink->split;
  }
  for (const Rule& rule : rules) {
    if (rule.name != writer || writer.empty()) continue;
    stream = rule.stream;
    split = rule.split;
    if (SharedBytes plain = decode_for_rule(rule, message)) row.message = std::move(plain);
  }
  row.note = static_cast<std::uint8_t>(split.empty() ? StreamNote::none : StreamNote::envelope);
  row.note_text = text_of(writer, SplitNote{split});
  return stream;
}

}  // namespace

Bytes ErasureMatcher::key_by_rule(std::size_t place, const storage::MessageView& message) const {
  const Rule& rule = (*rules_.rules)[place];
  if (!reads_topic(rule, message.topic)) return {};
  const LookupTable* const table =
      place < rules_.tables.size() ? rules_.tables[place].get() : nullptr;
  if (rule.each_key) {  // Only a message of one device can be erased as that device's.
    Rule::Outcome outcome = rule.judge(message, table);
    const bool has_one_key = outcome.is_taken && !is_dead(outcome.note) && outcome.others.empty();
    return has_one_key ? std::move(outcome.key) : Bytes{};
  }
  Bytes key = rule.device_of(message, table);
  if (key != message.sender) return key;
  // The sender also stands in for a key that the rule cannot make.
  const Rule::Outcome outcome = rule.judge(message, table);
  return outcome.is_taken && !is_dead(outcome.note) ? key : Bytes{};
}

const Rule* ErasureMatcher::find_mapping_rule(const storage::MessageView& message) const {
  const Rule* found = nullptr;
  for (std::size_t place = 0; rules_.rules && place < rules_.rules->size(); ++place) {
    if (key_by_rule(place, message) != scope_.device) continue;
    const Rule& rule = (*rules_.rules)[place];
    if (found == nullptr || rule.stream == state_stream) found = &rule;
  }
  return found;
}

bool ErasureMatcher::is_audit_of_device(const storage::MessageView& audit) const {
  const std::array paths{JsonPath{Bytes{"body"}, Bytes{"topic"}},
                         JsonPath{Bytes{"body"}, Bytes{"payload"}}};
  std::array<JsonSpan, 2> found{};
  if (!scan_json(audit.payload, paths, found) || found[0].kind != JsonSpan::Kind::text)
    return false;
  Bytes topic, payload;
  storage::MessageView published;
  published.topic = said(found[0], topic);
  published.payload =
      found[1].kind == JsonSpan::Kind::text ? said(found[1], payload) : found[1].raw;
  bool is_of_other = false;
  for (std::size_t place = 0; rules_.rules && place < rules_.rules->size(); ++place) {
    const Bytes key = key_by_rule(place, published);
    if (key == scope_.device) return true;
    // The topic stands in for the client id that the API lacks, and names no other device.
    is_of_other = is_of_other || (!key.empty() && key != published.topic);
  }
  return !is_of_other && has_topic_level(published.topic, scope_.device);
}

// A rule's dead letter has its sender as the key, which can be a gateway.
bool ErasureMatcher::is_dead_letter_of_device(const storage::StreamRow& row,
                                              const storage::MessageView& message) const {
  const auto note = static_cast<StreamNote>(row.note);
  const NoteText text = parse_note_text(row.note_text);
  if (!is_dead(note) || parse_sink_note(text.rule)) return false;
  if (note == StreamNote::too_many_keys)  // Its text is "RULE: STREAM: KEY".
    return parse_note_text(text.text).text == scope_.device;
  return find_mapping_rule(message) != nullptr;
}

ErasureMatcher::Reading ErasureMatcher::read(BytesView stream, const storage::StreamRow& row,
                                             const storage::MessageView& message) {
  storage::StreamRow record = row;
  const bool is_as_sent = is_dead(static_cast<StreamNote>(row.note)) &&
                          !parse_sink_note(parse_note_text(row.note_text).rule);
  if (const Rule* const rule = is_as_sent ? find_mapping_rule(message) : nullptr) {
    record.key = scope_.device;
    record.note_text = rule->name;
  }
  const Bytes home = restore_record(record, message, stream, rules_of(rules_));
  const SampleReader& reader =
      readers_.try_emplace(home, rules_, home, SampleReader::Mode::history).first->second;
  std::vector<TimedSample> samples = reader.read(record);
  return {std::move(record), reader, std::move(samples), is_as_sent};
}

std::vector<MeasurementTimes::Span> ErasureMatcher::times_of(BytesView device, BytesView stream,
                                                             const storage::StreamRow& row,
                                                             const storage::MessageView& message) {
  scope_.device = device;
  std::vector<MeasurementTimes::Span> times = times_beside_payload(message);
  if (message.topic.starts_with("$events/")) return times;
  for (const TimedSample& each : read(stream, row, message).samples)
    times.push_back({each.at, each.at});
  return times;
}

ErasureMatch ErasureMatcher::match_times(BytesView stream, const storage::StreamRow& row,
                                         const storage::MessageView& message) {
  if (scope_.contains(message.stamp.received_at)) return ErasureMatch::covered;
  if (message.stamp.received_at < scope_.from || is_audit_record(message))
    return ErasureMatch::none;
  const auto overlaps = [this](const MeasurementTimes::Span& each) {
    return each.from <= scope_.to && scope_.from <= each.to;
  };
  if (std::ranges::any_of(times_beside_payload(message), overlaps)) return ErasureMatch::covered;
  const auto carried = MeasurementTimes::from_properties(message.properties);
  if (message.topic.starts_with("$events/"))
    return carried.empty() ? match_event_times(scope_, message.payload) : ErasureMatch::none;

  const auto [record, reader, samples, is_as_sent] = read(stream, row, message);
  if (std::ranges::any_of(samples, [&](const auto& each) { return scope_.contains(each.at); }))
    return ErasureMatch::covered;
  const bool has_state_rule = std::ranges::any_of(rules_of(rules_), [&](const Rule& rule) {
    return rule.stream == state_stream && reads_topic(rule, message.topic);
  });
  const auto arrival = static_cast<std::int64_t>(message.stamp.received_at);
  const RecordZones::Zone zone = reader.zones().find(record);
  const bool knows_zone = !zone || (*zone)(arrival, arrival) != unknown_utc_time;
  const bool is_dated_by_rule = has_state_rule && knows_zone && !(is_as_sent && samples.empty());
  if (is_dated_by_rule && std::ranges::all_of(samples, &TimedSample::is_device_time))
    return ErasureMatch::none;
  storage::MessageView plain;
  if (!storage::decode_message(*record.message, plain)) return ErasureMatch::doubtful;
  const ErasureMatch match = match_report_times(scope_, plain.payload, {zone.get(), arrival});
  // The rule has dated it by its arrival, so a time in it may be that of something else.
  if (is_dated_by_rule)
    return match != ErasureMatch::none && is_json(plain.payload) ? ErasureMatch::doubtful
                                                                 : ErasureMatch::none;
  if (match != ErasureMatch::none) return match;
  return quotes_state(message.topic) && carried.empty() ? ErasureMatch::doubtful : match;
}

ErasureMatch ErasureMatcher::match_record(BytesView stream, const storage::StreamRow& row,
                                          const storage::MessageView& message) {
  const bool is_ours = is_of_device(scope_, row.key, message) ||
                       (is_audit_record(message) ? is_audit_of_device(message)
                                                 : is_dead_letter_of_device(row, message));
  return is_ours ? match_times(stream, row, message) : ErasureMatch::none;
}

// A gateway retains messages for other devices, so its id alone does not make one its own.
ErasureMatch ErasureMatcher::match_retained(const storage::MessageRef& message) {
  const storage::MessageView& view = message->view();
  if (view.stamp.received_at < scope_.from) return ErasureMatch::none;
  const bool is_named = has_topic_level(view.topic, scope_.device);
  const bool is_sender = mqtt::device_of_sender(view.sender) == scope_.device;
  const Rule* const rule = find_mapping_rule(view);
  const bool is_mapped =
      rule != nullptr && (is_sender || scope_.is_whole() || rule->stream == state_stream);
  if (!is_mapped && !(is_sender && (is_named || scope_.any_key))) {
    const bool is_suspect =
        (is_named || is_sender || rule != nullptr) && scope_.contains(view.stamp.received_at);
    return is_suspect ? ErasureMatch::doubtful : ErasureMatch::none;
  }
  // Like a dead letter, a retained message is still as its device has sent it.
  const storage::StreamRow row{scope_.device, 0, static_cast<std::uint8_t>(StreamNote::refused),
                               Bytes{}, storage::Message::encoded_of(message)};
  return match_times({}, row, view);
}

}  // namespace naru::broker
