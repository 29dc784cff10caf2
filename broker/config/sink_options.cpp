// The tables of sinks, one a kind.

#include "broker/config/sink_config.hpp"

#include <algorithm>
#include <array>

#include "broker/config/config.hpp"
#include "broker/sink/aws_json/kinesis_sink.hpp"
#include "broker/sink/aws_json/sqs_sink.hpp"
#include "broker/sink/opensearch/opensearch_sink.hpp"
#include "broker/sink/postgres/postgres_sink.hpp"
#include "broker/sink/s3/s3_sink.hpp"
#include "broker/sink/series/influxdb_sink.hpp"
#include "broker/sink/series/opentsdb_sink.hpp"
#include "broker/sink/sink_record.hpp"
#include "broker/sink/webhook/webhook_sink.hpp"

namespace naru::broker {

using enum OptionType;

namespace {

// One row for each kind of sink besides Kafka and files.
constexpr ServiceKind (*service_kind_makers[])() = {
    webhook_kind,  s3_kind,      opensearch_kind, influxdb_kind, opentsdb_kind,
    postgres_kind, kinesis_kind, firehose_kind,   sqs_kind,
};

constexpr std::string_view compression_words = "none gzip snappy lz4 zstd";

// clang-format off
const OptionRow<SinkConfig> from_row = option<&SinkConfig::from>({.key = "from", .help = "Stream to deliver."});
const OptionRow<SinkConfig> start_row = option<&SinkConfig::start_at>({.key = "start_at", .type = word, .default_text = "earliest", .words = "earliest latest", .help = "Where a new sink starts: at the stream's oldest record, or after its newest. A sink that has started continues where it stopped."});
const OptionRow<SinkConfig> bytes_row = option<&SinkConfig::in_flight_bytes>({.key = "in_flight_bytes", .type = bytes, .default_text = "16M", .min = 1024, .max = 1LL << 30, .help = "Maximum bytes of uncommitted records, which bounds the sink's memory while its target is unreachable. One record is always allowed."});

std::vector<OptionRow<SinkConfig>> file_options() {
  using S = SinkConfig;
  std::vector<OptionRow<S>> rows = {
    from_row,
    start_row,
    option<&S::directory>({.key = "directory", .help = "Output directory; created if missing."}),
  };
  std::ranges::copy(file_layout_options<S>("64M", "none"), std::back_inserter(rows));
  rows.push_back(option<&S::in_flight_records>({.key = "in_flight_records", .type = integer, .default_text = "10000", .min = 1, .max = 1'000'000, .unit = "records", .help = "Maximum records written but not yet committed."}));
  rows.push_back(bytes_row);
  return rows;
}

// Those that follow a service's own options.
std::vector<OptionRow<SinkConfig>> delivery_options(const ServiceKind& kind) {
  using S = SinkConfig;
  std::vector<OptionRow<S>> rows = {
    option<&S::refused_record>({.key = "refused_record", .type = word, .default_text = "dead_letter", .words = "dead_letter stall always_dead_letter", .help = "Action when a record is rejected: store it as a dead letter with the reason, or stall until it is accepted. dead_letter also stalls until a newer record is accepted; always_dead_letter does not."}),
    option<&S::in_flight_records>({.key = "in_flight_records", .type = integer, .default_text = kind.in_flight_records, .min = 1, .max = 10'000'000, .unit = "records", .help = "Maximum records read but not yet committed."}),
    bytes_row,
  };
  rows.back().spec.default_text = kind.in_flight_bytes;
  return rows;
}

std::vector<OptionRow<SinkConfig>> kafka_options() {
  using S = SinkConfig;
  return with_kafka_access<S>({
    from_row,
    start_row,
    option<&S::topic>({.key = "topic", .help = "Kafka topic. A template with ${client_id}, ${topic[N]} (level N of the MQTT topic, from 0) and ${field} or ${field.sub} of a JSON payload, such as message-${type}."}),
    option<&S::headers>({.key = "header", .repeats = true, .help = "Additional Kafka header: a name and a template as for topic, such as 'vehicle ${device_no}'. The header is omitted if a field is missing or the value exceeds 512 bytes."}),
    option<&S::compression>({.key = "compression", .type = word, .default_text = "lz4", .words = compression_words, .help = "Compression of record batches."}),
    option<&S::max_record_size>({.key = "max_record_size", .type = bytes, .default_text = "1000000", .min = 1000, .max = 1'000'000'000, .help = "Maximum size of a record or batch; match the topics' max.message.bytes."}),
    option<&S::refused_record>({.key = "refused_record", .type = word, .default_text = "dead_letter", .words = "dead_letter stall always_dead_letter", .help = "Action when Kafka rejects a record, for example as too large: store it as a dead letter with the reason, or stall until Kafka accepts it. dead_letter also stalls until a newer record is accepted; always_dead_letter does not."}),
    option<&S::missing_topic>({.key = "missing_topic", .type = word, .default_text = "stall", .words = "dead_letter stall", .help = "Action when the Kafka topic does not exist or access to it is denied: store the record as a dead letter, or stall."}),
    option<&S::in_flight_records>({.key = "in_flight_records", .type = integer, .default_text = "10000", .min = 1, .max = 1'000'000, .unit = "records", .help = "Maximum records sent but not yet committed. At most this many are duplicated after a crash."}),
    bytes_row,
    option<&S::exactly_once>({.key = "exactly_once", .type = boolean, .default_text = "false", .help = "Deliver each record exactly once to consumers with isolation.level=read_committed. Uses Kafka transactions, which add tens of milliseconds of latency."}),
  });
}
// clang-format on

std::vector<SinkOptionRow> sink_rows_of(const std::vector<OptionRow<SinkConfig>>& rows) {
  std::vector<SinkOptionRow> wrapped;
  for (const auto& row : rows) wrapped.push_back({row.spec, row.set, row.get});
  return wrapped;
}

SinkKindRow row_of_service(const ServiceKind& kind) {
  std::vector<SinkOptionRow> rows = sink_rows_of({from_row, start_row});
  for (const OptionRow<ServiceConfig>& row : kind.options) {
    rows.push_back(
        {row.spec,
         [set = row.set](SinkConfig& sink, const OptionValue& value) { set(sink.service, value); },
         [get = row.get](const SinkConfig& sink) { return get(sink.service); }});
  }
  std::ranges::move(sink_rows_of(delivery_options(kind)), std::back_inserter(rows));
  return {kind.name, SinkKind::service, &kind, std::move(rows)};
}

// Whether it asks for more than is known of any payload.
bool reads_payload(const SinkConfig& sink) {
  if (sink.kind == SinkKind::service) return make_service_of(sink)->traits().reads_fields;
  TextFault none;
  const auto topic = KeyTemplate::parse(sink.topic, none);
  return !sink.columns.empty() || (topic && !topic->fields().paths().empty());
}

}  // namespace

const std::vector<SinkKindRow>& sink_kinds() {
  static std::vector<ServiceKind> services;
  static const std::vector<SinkKindRow> kinds = [] {
    std::vector<SinkKindRow> rows = {
        {"kafka", SinkKind::kafka, nullptr, sink_rows_of(kafka_options())},
        {"file", SinkKind::file, nullptr, sink_rows_of(file_options())}};
    for (const auto make : service_kind_makers) services.push_back(make());
    std::ranges::transform(services, std::back_inserter(rows), row_of_service);
    return rows;
  }();
  return kinds;
}

const SinkKindRow& kind_of(const SinkConfig& sink) {
  return *std::ranges::find_if(sink_kinds(), [&](const SinkKindRow& row) {
    return row.kind == sink.kind && row.service_kind == sink.service_kind;
  });
}

std::unique_ptr<SinkService> make_service_of(const SinkConfig& sink) {
  ServiceSetup setup{sink.service, sink.name, sink.from};
  return sink.service_kind->make(setup);
}

std::optional<TextFault> fault_in_text(const SinkConfig& sink, std::string_view key,
                                       std::string_view text) {
  TextFault fault;
  if (key == "from" && !is_config_name(text)) return TextFault{0, "this needs a stream name"};
  if (key == "topic") {
    const auto topic = KeyTemplate::parse(text, fault);
    if (!topic) return fault;
    if (text.find("${") != text.npos || is_kafka_topic(text))
      return topic->fields().fault_in_sink();
    return TextFault{0, "not a valid Kafka topic name: use letters, digits, '.', '_' and '-'"};
  }
  if (key == "header" && sink.kind == SinkKind::kafka) {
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
  if (sink.kind == SinkKind::service) {
    ServiceSetup setup{sink.service, sink.name, sink.from.empty() ? "stream" : sink.from};
    sink.service_kind->make(setup);
    std::ranges::transform(setup.faults(), std::back_inserter(faults), fault_at_first_word);
    return faults;
  }
  if (sink.kind == SinkKind::file) {
    if (sink.directory.empty()) faults.push_back({"sink", title + " has no 'directory PATH'"});
    const auto format = make_format(sink);
    if (!format) faults.push_back(fault_at_first_word(format.error().text));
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
    faults.push_back({"sink " + each.name, "sink " + each.name + " reads from '" + each.from +
                                               "', which is not a defined stream: add 'stream " +
                                               each.from + "'"});
  }
  return faults;
}

std::vector<ConfigFault> faults_between(const std::vector<SinkConfig>& sinks,
                                        const std::vector<RuleConfig>& rules) {
  std::vector<ConfigFault> faults;
  for (const RuleConfig& rule : rules) {
    const bool stores_json = rule.payload == PayloadKind::json ||
                             rule.payload == PayloadKind::raw ||
                             rule.payload == PayloadKind::protobuf;
    if (stores_json || !rule.select.empty() || !rule.split.empty()) continue;
    for (const SinkConfig& sink : sinks) {
      if (sink.from != rule.to || !reads_payload(sink)) continue;
      faults.push_back(
          {"rule " + rule.name, "rule " + rule.name + " stores payloads unparsed, and sink " +
                                    sink.name + " uses JSON fields: add 'select *' to the rule"});
    }
  }
  return faults;
}

std::vector<std::pair<std::string, std::string>> kafka_properties(const SinkConfig& sink) {
  auto properties = access_properties(sink);
  properties.emplace_back("compression.codec",
                          word_of(compression_words, static_cast<std::size_t>(sink.compression)));
  properties.emplace_back("message.max.bytes", std::to_string(sink.max_record_size));
  for (const std::string& pattern : sink.permitted_brokers)
    properties.emplace_back("naru.permitted.broker", pattern);
  return properties;
}

}  // namespace naru::broker
