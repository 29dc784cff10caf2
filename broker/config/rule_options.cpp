// The tables of rules and streams.

#include "broker/config/rule_config.hpp"

#include <algorithm>
#include <utility>

#include "broker/config/config.hpp"
#include "broker/config/config_line.hpp"
#include "broker/mqtt/topics.hpp"
#include "broker/rules/rule.hpp"
#include "broker/text/time_zone.hpp"
#include "storage/base/base_option.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using enum OptionType;

namespace {

constexpr std::int64_t year_millis = 365 * 24 * 3600 * 1000LL;

bool has_wrong_line(const RuleConfig& rule) {
  for (const OptionRow<RuleConfig>& row : rule_options()) {
    for (const OptionValue& value : row.get(rule)) {
      const auto* const line = std::get_if<std::string>(&value);
      if (line != nullptr && fault_in_rule(row.spec.key, *line)) return true;
    }
  }
  return false;
}

}  // namespace

// clang-format off
const std::vector<OptionRow<RuleConfig>>& rule_options() {
  static const std::vector<OptionRow<RuleConfig>> rows = {
    option<&RuleConfig::from>({.key = "from", .repeats = true, .help = "Topic filter that selects the rule's messages."}),
    option<&RuleConfig::where>({.key = "where", .help = "Condition that a message must satisfy. The rules guide describes the expression syntax."}),
    option<&RuleConfig::select>({.key = "select", .repeats = true, .help = "Fields of the JSON record, separated by commas: '*' for the whole payload, or 'EXPRESSION as NAME'. If not set, the payload is stored unchanged."}),
    option<&RuleConfig::split>({.key = "split", .help = "Name of an array in the stored record. Readers get one record per element, with the other fields repeated. With 'to $state', the elements are merged in the order of their times."}),
    option<&RuleConfig::pace>({.key = "pace", .type = duration, .default_text = "0", .max = 3'600'000, .help = "Interval at which split records appear in the stream, such as 1s for one sample per second. With 0 they all appear at once."}),
    option<&RuleConfig::each_where>({.key = "each_where", .help = "With split: condition that an element must satisfy. It sees the element's fields and the message's other fields."}),
    option<&RuleConfig::each_select>({.key = "each_select", .repeats = true, .help = "With split: fields of each element's record, written as in select. With 'VALUE as ${EXPRESSION}', a list of names and values becomes one record."}),
    option<&RuleConfig::each_key>({.key = "each_key", .help = "With split: the key of each element, written like key and in its place. For a message that holds many devices, such as a GTFS-realtime feed."}),
    access_option<&RuleConfig::payload, RuleConfig>({.key = "payload", .type = word, .default_text = "json", .words = "json cbor msgpack raw protobuf", .help = "Payload format. raw is a string, which expressions refer to as 'payload'. protobuf requires proto_file."}),
    access_option<&RuleConfig::compression, RuleConfig>({.key = "compression", .type = word, .default_text = "none", .words = "none auto gzip zstd lz4 snappy", .help = "Compression of the payload, which may expand to 1 MiB. auto recognizes a format by its first bytes, and also accepts uncompressed payloads."}),
    access_option<&RuleConfig::proto_file, RuleConfig>({.key = "proto_file", .help = "With 'payload protobuf': a .proto file or a descriptor set. A reload reads the files again."}),
    access_option<&RuleConfig::proto_path, RuleConfig>({.key = "proto_path", .repeats = true, .help = "A directory in which the imports of proto_file are searched, like -I of protoc. After these come the directory of proto_file and those above it."}),
    access_option<&RuleConfig::proto_message, RuleConfig>({.key = "proto_message", .help = "With 'payload protobuf': the payload's message type. Defaults to the only type that no other type uses."}),
    option<&RuleConfig::lookup>({.key = "lookup", .help = "CSV or JSON lookup table; lookup('COLUMN') returns a value from the message's row. The file is reloaded when it changes."}),
    option<&RuleConfig::lookup_key>({.key = "lookup_key", .help = "Column of the lookup table by which a message's row is found. Its name is a payload field, client_id, topic[1] or similar. Defaults to the first column of a CSV file, and to the member of a JSON table that the message has."}),
    option<&RuleConfig::to>({.key = "to", .help = "Stream to which the records are appended. With $state, each JSON object is merged into the reported state of the device that the key names."}),
    option<&RuleConfig::time>({.key = "time", .help = "With 'to $state': expression for the time of measurement, in ISO 8601 or as a Unix time in seconds, milliseconds, microseconds or nanoseconds. Without it, the first of the fields measured_at, timestamp, timestamp_iso and ts counts that has a plausible time. If there is none, or with 'time null', the time of arrival counts."}),
    access_option<&RuleConfig::time_zone, RuleConfig>({.key = "time_zone", .help = "Time zone of times that state none: a name such as Asia/Seoul, or an offset such as +09:00. If not set, they are UTC."}),
    option<&RuleConfig::position>({.key = "position", .help = "With 'to $state': the device's position, as 'LATITUDE, LONGITUDE' or as one expression for a string or an object with both. If not set, the position is found by the names of the fields."}),
    option<&RuleConfig::transient>({.key = "transient", .help = "With 'to $state': fields that are true of one message only, such as an alarm, separated by commas. A message without such a field removes it from the state."}),
    option<&RuleConfig::key>({.key = "key", .default_text = "${client_id}", .help = "Record key; records with the same key stay in order. A template with ${client_id}, ${topic[N]} (level N, from 0), ${field} or ${field.sub} of the payload, or another expression in ${}. For messages from a source or the broker itself, ${client_id} is the topic."}),
  };
  return rows;
}

const std::vector<OptionRow<StreamConfig>>& stream_options() {
  static const std::vector<OptionRow<StreamConfig>> rows = {
    option<&StreamConfig::retention>({.key = "retention", .type = duration, .default_text = "48h", .min = 1000, .max = 100 * year_millis, .help = "How long a record is kept. Setting the system clock does not expire records."}),
    option<&StreamConfig::retention_bytes>({.key = "retention_bytes", .type = bytes, .default_text = "0", .max = 1LL << 50, .help = "Maximum size of the stream; the oldest records are removed first. Counts keys and messages before compression. 0 for no limit."}),
    option<&StreamConfig::wait_for_sinks>({.key = "wait_for_sinks", .type = boolean, .default_text = "true", .help = "Keep a record beyond its retention until every sink has sent it, while the disk has room. Set it to false if the retention is a legal limit."}),
    option<&StreamConfig::follow_disk>({.key = "follow_disk", .type = boolean, .default_text = "false", .help = "When the disk is short of space, delete the oldest records that every sink has sent, instead of rejecting new ones."}),
    option<&StreamConfig::keys_max>({.key = "keys_max", .type = integer, .default_text = "1000000", .min = 1, .max = 1'000'000'000, .unit = "keys", .help = "Approximate maximum of distinct keys: each of the 256 lanes gets an equal share, at least two. A key with no records left can be forgotten. Records with further keys become dead letters."}),
  };
  return rows;
}
// clang-format on

std::optional<TextFault> fault_in_text(const RuleConfig&, std::string_view key,
                                       std::string_view text) {
  if (key == "time_zone") {
    const Result<TimeZone> zone = find_time_zone(text);
    return zone ? std::nullopt : std::optional{TextFault{0, zone.error().text}};
  }
  if (key != "from") return fault_in_rule(key, text);
  if (!mqtt::valid_filter(text)) return TextFault{0, "not a valid MQTT topic filter"};
  if (!mqtt::is_shared(text)) return std::nullopt;
  return TextFault{0, "a rule cannot be a member of a shared subscription"};
}

RuleText text_of(const RuleConfig& rule, const LookupTable* table) {
  RuleInput input{rule.compression, rule.schema.compiled};
  input.problem = rule.problem;
  // fault_in_text() has reported a zone that does not exist.
  if (Result<TimeZone> zone = find_time_zone(rule.time_zone)) input.zone = std::move(*zone);
  return {rule.name,
          rule.from,
          rule.to,
          rule.key,
          rule.where,
          rule.split,
          rule.select,
          rule.payload,
          !rule.lookup.empty(),
          table,
          static_cast<std::uint64_t>(rule.pace.count()),
          rule.time,
          rule.position,
          {rule.each_where, rule.each_select, rule.each_key},
          std::move(input),
          rule.transient};
}

void add_dead_letters(std::vector<StreamConfig>& streams) {
  auto stream = std::ranges::find(streams, dead_letter_stream, &StreamConfig::name);
  if (stream == streams.end()) {
    stream = streams.emplace(stream);
    set_defaults(*stream, stream_options());
    stream->name = dead_letter_stream;
    stream->follow_disk = true;  // A section must ask for that, as that of any stream.
  }
  if (!stream->places.by_key.contains("retention")) stream->retention = std::chrono::days{30};
}

std::vector<ConfigFault> faults_between(const std::vector<RuleConfig>& rules,
                                        const std::vector<StreamConfig>& streams) {
  std::vector<ConfigFault> faults;
  for (const RuleConfig& one : rules) {
    const std::string title = "rule " + one.name;
    // key: its option that is wrong; none: what is missing.
    const auto add = [&](std::string_view key, const std::string& text) {
      const auto at = one.places.by_key.find(key);
      if (at == one.places.by_key.end()) return faults.push_back({title, text});
      faults.push_back({title, at_column(key, at->second, {0, text}), at->second});
    };
    const auto is_target = [&](const StreamConfig& stream) { return stream.name == one.to; };
    if (one.from.empty()) add("", title + " has no 'from FILTER'");
    if (one.to.empty()) {
      add("", title + " has no 'to STREAM'");
    } else if (one.to == dead_letter_stream) {
      add("to", "'" + one.to + "' is reserved for dead letters: choose another stream");
    } else if (one.to != state_stream && std::ranges::none_of(streams, is_target)) {
      add("to", "'" + one.to + "' is not a defined stream: add 'stream " + one.to + "'");
    }
    const bool has_schema = !one.proto_file.empty() || one.schema.compiled;
    if (one.payload == PayloadKind::protobuf && !has_schema) {
      add("payload", title + ": payload protobuf requires 'proto_file PATH'");
    } else if (one.payload != PayloadKind::protobuf && (has_schema || !one.proto_message.empty())) {
      add(has_schema ? "proto_file" : "proto_message",
          title + ": a Protobuf schema or message type requires 'payload protobuf'");
    }
    // What no single line shows; a line that is wrong was told with its column.
    BytesView key;
    if (const auto made = make_rule(text_of(one), &key); !made && !has_wrong_line(one)) {
      add(key, made.error().text);
    }
  }
  return faults;
}

}  // namespace naru::broker
