// broker/sink/service/service_config.hpp
//
// ServiceConfig holds the options of a sink to a service, which is any sink but Kafka and files.
// Each kind of service has a table that binds its own keys to some of these members.
//
// A value, part of SinkConfig.
#pragma once

#include <string>
#include <vector>

#include "broker/net/aws/aws_access.hpp"
#include "broker/sink/file_layout.hpp"

namespace naru::broker {

struct ServiceAccess {
  std::string url;
  std::string username, password, token;
  std::vector<std::string> headers;  // Each is a name and a value.
  std::string cafile, certfile, keyfile;
  Millis timeout{0};
  bool operator==(const ServiceAccess&) const = default;
};

struct ServiceBatching {
  std::uint64_t batch_records = 0, batch_bytes = 0;
  Millis batch_wait{0};
  std::uint32_t connections = 1;
  bool operator==(const ServiceBatching&) const = default;
};

enum class RecordBody : std::uint8_t { record, payload };  // In the order of their words.

struct ServiceConfig : ServiceAccess, ServiceBatching, AwsAccess, FileLayout {
  std::string destination;             // A bucket, index, database, table or stream.
  std::string prefix;                  // Of object keys, or the name of a series.
  std::string encryption, kms_key_id;  // Of S3 objects.
  bool packs_lines = false;            // Set if a batch is one Firehose record.
  std::string organization;
  std::vector<std::string> tags, fields;
  std::string time;
  RecordBody body = RecordBody::record;
  std::string body_template;  // Empty: the body is a batch of JSON lines.
  bool installs_template = false;
  bool operator==(const ServiceConfig&) const = default;
};

using ServiceOptions = std::vector<OptionRow<ServiceConfig>>;

template <auto member>
OptionRow<ServiceConfig> service_option(const OptionSpec& spec) {
  return access_option<member, ServiceConfig>(spec);
}

struct BatchDefaults {
  std::string_view records, bytes, connections;  // Without `connections` there is no such option.
  std::int64_t records_max = 100'000, bytes_max = std::int64_t{64} << 20;
};

ServiceOptions batch_options(const BatchDefaults& defaults);
ServiceOptions timeout_options();
ServiceOptions tls_options();    // With the timeout.
ServiceOptions login_options();  // A user name, a password and headers.
ServiceOptions join_options(std::initializer_list<ServiceOptions> groups);

}  // namespace naru::broker
