// The tables of sinks, one a kind.

#include "broker/config/sink_config.hpp"

#include <algorithm>
#include <array>

#include "broker/config/config.hpp"
#include "broker/connector/sink_record.hpp"

namespace naru::broker {

using enum OptionType;

namespace {

constexpr std::array<std::string_view, 2> kind_names = {"kafka", "file"};
constexpr std::string_view compression_words = "none gzip snappy lz4 zstd";

// clang-format off
const OptionRow<SinkConfig> from_row = option<&SinkConfig::from>({.key = "from", .help = "The stream whose records it delivers, from the oldest that is there."});
const OptionRow<SinkConfig> bytes_row = option<&SinkConfig::in_flight_bytes>({.key = "in_flight_bytes", .type = bytes, .default_text = "16M", .min = 1024, .max = 1LL << 30, .help = "Their bytes: the memory that a sink takes while its target is away. One record may always be under way."});

const std::vector<OptionRow<SinkConfig>>& file_options() {
  using S = SinkConfig;
  static const std::vector<OptionRow<S>> rows = {
    from_row,
    option<&S::directory>({.key = "directory", .help = "Where the files go. It is made if it is not there."}),
    option<&S::partition>({.key = "partition", .default_text = "dt=%Y-%m-%d/hour=%H", .help = "The directories below it, by the time of receipt in UTC, in strftime's letters."}),
    option<&S::rotate_after>({.key = "rotate_after", .type = duration, .default_text = "5m", .min = 1000, .max = 24 * 3600 * 1000, .help = "How long records are gathered in a file before it gets its name and can be read."}),
    option<&S::rotate_size>({.key = "rotate_size", .type = bytes, .default_text = "64M", .min = 1024, .max = 1LL << 36, .help = "The same by its bytes, before they are compressed."}),
    option<&S::format>({.key = "format", .type = word, .default_text = "ndjson", .words = "ndjson csv", .help = "How records are written: JSON, one a line, or CSV with a header."}),
    option<&S::columns>({.key = "columns", .repeats = true, .help = "What of the payload has columns of its own in CSV, as in the select of a rule: 'device_no, position.lat as lat'. A payload that does not fit stands whole in the column payload, as all do without this line."}),
    option<&S::file_compression>({.key = "compression", .type = word, .default_text = "none", .words = "none gzip zstd", .help = "Of finished files, whose names end in .gz or .zst then."}),
    option<&S::in_flight_records>({.key = "in_flight_records", .type = integer, .default_text = "10000", .min = 1, .max = 1'000'000, .unit = "records", .help = "Written and not committed yet."}),
    bytes_row,
  };
  return rows;
}

const std::vector<OptionRow<SinkConfig>>& kafka_options() {
  using S = SinkConfig;
  static const std::vector<OptionRow<S>> rows = with_kafka_access<S>({
    from_row,
    option<&S::topic>({.key = "topic", .help = "The topic: text with ${client_id}, ${topic[N]} (level N of the MQTT topic, from 0) and ${field} or ${field.sub} of a JSON payload, for instance message-${type}."}),
    option<&S::headers>({.key = "header", .repeats = true, .help = "A header beside those that all records have: its name and a text like that of topic, for instance 'vehicle ${device_no}'. Where a field is missing, or the text is longer than 512 bytes, the record has no such header."}),
    option<&S::compression>({.key = "compression", .type = word, .default_text = "lz4", .words = compression_words, .help = "How batches are compressed."}),
    option<&S::max_record_size>({.key = "max_record_size", .type = bytes, .default_text = "1000000", .min = 1000, .max = 1'000'000'000, .help = "The largest record, and batch of them, that the topics take: their max.message.bytes."}),
    option<&S::refused_record>({.key = "refused_record", .type = word, .default_text = "dead_letter", .words = "dead_letter stall", .help = "A record that the topic does not take, being too large for instance: it becomes a dead letter with the reason, or the sink waits with it until it is taken."}),
    option<&S::missing_topic>({.key = "missing_topic", .type = word, .default_text = "stall", .words = "dead_letter stall", .help = "The same where the topic is not there, or closed to us."}),
    option<&S::in_flight_records>({.key = "in_flight_records", .type = integer, .default_text = "10000", .min = 1, .max = 1'000'000, .unit = "records", .help = "Sent and not committed yet. So many at most come a second time after a crash."}),
    bytes_row,
    option<&S::exactly_once>({.key = "exactly_once", .type = boolean, .default_text = "false", .help = "Whether each record is there once for whoever reads with isolation.level=read_committed. Records go in transactions, which costs them some hundredths of a second."}),
  });
  return rows;
}
// clang-format on

// strftime() leaves others as they are, or puts blanks and line breaks into the path.
std::optional<TextFault> fault_in_partition(std::string_view text) {
  constexpr std::string_view letters = "aAbBCdDFgGhHIjmMpRsSTuUVwWyYzZ%";
  if (text.starts_with('/') || text.find("..") != text.npos) {
    return TextFault{0, "it must be below the directory"};
  }
  for (std::size_t at = text.find('%'); at != text.npos; at = text.find('%', at + 2)) {
    const std::string_view letter = text.substr(at + 1, 1);
    if (letter.empty() || letters.find(letter) == letters.npos) {
      return TextFault{at, "a path has no '%" + std::string{letter} + "'; of a day it is %Y-%m-%d"};
    }
  }
  return std::nullopt;
}

// Whether it asks for more than is known of any payload.
bool reads_payload(const SinkConfig& sink) {
  TextFault none;
  const auto topic = KeyTemplate::parse(sink.topic, none);
  return !sink.columns.empty() || (topic && !topic->fields().paths().empty());
}

}  // namespace

const std::vector<OptionRow<SinkConfig>>& sink_options(SinkKind kind) {
  return kind == SinkKind::kafka ? kafka_options() : file_options();
}

std::string_view name(SinkKind kind) { return kind_names[static_cast<std::size_t>(kind)]; }

std::optional<TextFault> fault_in_text(const SinkConfig&, std::string_view key,
                                       std::string_view text) {
  TextFault fault;
  if (key == "from" && !is_config_name(text)) return TextFault{0, "this needs a stream's name"};
  if (key == "topic") {
    const auto topic = KeyTemplate::parse(text, fault);
    if (!topic) return fault;
    if (text.find("${") != text.npos || is_kafka_topic(text))
      return topic->fields().fault_in_sink();
    return TextFault{
        0, "Kafka has no topic of this name: letters, digits, '.', '_' and '-' can be in it"};
  }
  if (key == "header") {
    const auto header = SinkHeader::parse(text, fault);
    return header ? header->value.fields().fault_in_sink() : std::optional{fault};
  }
  if (key == "partition") return fault_in_partition(text);
  if (key == "columns") return SinkFormat::fault_in_columns(text);
  return key == "brokers" ? fault_in_brokers(text) : std::nullopt;
}

std::vector<ConfigFault> faults_of(const SinkConfig& sink) {
  std::vector<ConfigFault> faults;
  const std::string title = "sink " + sink.name;
  if (sink.from.empty()) faults.push_back({"sink", title + " has no 'from STREAM'"});
  if (sink.kind == SinkKind::file) {
    if (sink.directory.empty()) faults.push_back({"sink", title + " has no 'directory PATH'"});
    if (sink.columns.empty()) return faults;
    const auto made = SinkFormat::make(sink.format, sink.columns);
    if (!made) faults.push_back({"columns", made.error().text});
    if (sink.format != SinkFormat::Kind::csv) {
      faults.push_back({"columns", "columns are for CSV: add 'format csv'"});
    }
    return faults;
  }
  if (sink.brokers.empty()) faults.push_back({"sink", title + " has no 'brokers HOST:PORT'"});
  if (sink.topic.empty()) faults.push_back({"sink", title + " has no 'topic TOPIC'"});
  for (ConfigFault& fault : faults_of_access(sink)) faults.push_back(std::move(fault));
  return faults;
}

std::vector<ConfigFault> faults_between(const std::vector<SinkConfig>& sinks,
                                        const std::vector<StreamConfig>& streams) {
  std::vector<ConfigFault> faults;
  for (const SinkConfig& each : sinks) {
    const bool is_there =
        std::ranges::find(streams, each.from, &StreamConfig::name) != streams.end();
    if (each.from.empty() || is_there) continue;
    faults.push_back({"sink " + each.name, "sink " + each.name + " is from '" + each.from +
                                               "', which is no stream: add 'stream " + each.from +
                                               "'"});
  }
  return faults;
}

std::vector<ConfigFault> faults_between(const std::vector<SinkConfig>& sinks,
                                        const std::vector<RuleConfig>& rules) {
  std::vector<ConfigFault> faults;
  for (const RuleConfig& rule : rules) {
    const bool stores_json = rule.payload == PayloadKind::json || rule.payload == PayloadKind::raw;
    if (stores_json || !rule.select.empty() || !rule.split.empty()) continue;
    for (const SinkConfig& sink : sinks) {
      if (sink.from != rule.to || !reads_payload(sink)) continue;
      faults.push_back({"rule " + rule.name,
                        "rule " + rule.name + " stores payloads as they come, and sink " +
                            sink.name + " asks for fields of JSON: add 'select *' to the rule"});
    }
  }
  return faults;
}

std::vector<std::pair<std::string, std::string>> kafka_properties(const SinkConfig& sink) {
  auto properties = access_properties(sink);
  properties.emplace_back("compression.codec",
                          word_of(compression_words, static_cast<std::size_t>(sink.compression)));
  properties.emplace_back("message.max.bytes", std::to_string(sink.max_record_size));
  return properties;
}

}  // namespace naru::broker
