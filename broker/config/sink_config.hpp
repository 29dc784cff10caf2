// broker/config/sink_config.hpp
//
// SinkConfig is one `sink KIND NAME` section of a configuration. Each kind has a table of its own;
// the tables, and what is wrong with several values together, are in sink_options.cpp.
//
// Sans-IO. A value, part of Config.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/config/kafka_options.hpp"
#include "broker/config/rule_config.hpp"
#include "broker/sink/file_layout.hpp"
#include "broker/sink/service/service_config.hpp"

namespace naru::broker {

struct ServiceKind;
class SinkService;

enum class SinkKind : std::uint8_t { kafka, file, service };
// In the order of their words.
enum class Compression : std::uint8_t { none, gzip, snappy, lz4, zstd };
enum class UnfitRecord : std::uint8_t { dead_letter, stall, always_dead_letter };
enum class SinkStart : std::uint8_t { earliest, latest };

// Set only for a sink that was defined through the API.
struct SinkConfinement {
  bool is_defined = false;
  // Why this node does not run the sink. If it is set, only the name, kind and stream are valid.
  std::string refusal;
  std::vector<std::string> permitted_brokers;  // Host patterns. Kafka advertises further brokers.
  bool operator==(const SinkConfinement&) const = default;
};

struct SinkConfig : KafkaAccess, FileLayout, SinkConfinement {
  std::string name;
  SinkKind kind = SinkKind::kafka;
  std::string from;  // The name of a stream.
  SinkStart start_at = SinkStart::earliest;
  std::uint64_t in_flight_records = 0, in_flight_bytes = 0;
  Compression compression = Compression::none;

  std::string directory;

  const ServiceKind* service_kind = nullptr;  // Set for SinkKind::service.
  ServiceConfig service;

  std::string topic;                 // A template such as message-${type}.
  std::vector<std::string> headers;  // Each a name and a template.
  bool exactly_once = false;
  std::uint32_t max_record_size = 0;
  UnfitRecord refused_record = UnfitRecord::dead_letter;
  UnfitRecord missing_topic = UnfitRecord::stall;
  KeyPlaces places;

  bool operator==(const SinkConfig&) const = default;
};

// Like OptionRow<SinkConfig>, but it can also wrap a row for the member `service`.
struct SinkOptionRow {
  OptionSpec spec;
  std::function<void(SinkConfig&, const OptionValue&)> set;
  std::function<std::vector<OptionValue>(const SinkConfig&)> get;
};

struct SinkKindRow {
  std::string_view name;  // The word after `sink`.
  SinkKind kind = SinkKind::service;
  const ServiceKind* service_kind = nullptr;
  std::vector<SinkOptionRow> options;
};

const std::vector<SinkKindRow>& sink_kinds();
const SinkKindRow& kind_of(const SinkConfig& sink);
// Does no IO. REQUIRES: SinkKind::service, and faults_of() finds nothing.
std::unique_ptr<SinkService> make_service_of(const SinkConfig& sink);

// What is wrong with one text of a sink.
std::optional<TextFault> fault_in_text(const SinkConfig& sink, std::string_view key,
                                       std::string_view text);
// `at` is one of its keys, or "sink".
std::vector<ConfigFault> faults_of(const SinkConfig& sink);
// `at` is "sink NAME".
std::vector<ConfigFault> faults_between(const std::vector<SinkConfig>& sinks,
                                        const std::vector<StreamConfig>& streams);
// Of rules that store what a sink cannot read; `at` is "rule NAME".
std::vector<ConfigFault> faults_between(const std::vector<SinkConfig>& sinks,
                                        const std::vector<RuleConfig>& rules);
// What librdkafka is told beside what is always so.
std::vector<std::pair<std::string, std::string>> kafka_properties(const SinkConfig& sink);

}  // namespace naru::broker
