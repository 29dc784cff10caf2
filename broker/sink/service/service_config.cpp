// broker/sink/service/service_config.cpp
#include "broker/sink/service/service_config.hpp"

namespace naru::broker {

// clang-format off
ServiceOptions batch_options(const BatchDefaults& defaults) {
  using enum OptionType;
  using S = ServiceConfig;
  ServiceOptions rows = {
    service_option<&S::batch_records>({.key = "batch_records", .type = integer, .default_text = defaults.records, .min = 1, .max = defaults.records_max, .unit = "records", .help = "Maximum records in one request."}),
    service_option<&S::batch_bytes>({.key = "batch_bytes", .type = bytes, .default_text = defaults.bytes, .min = 1024, .max = defaults.bytes_max, .help = "Maximum size of the records in one request. A larger record is sent alone."}),
    service_option<&S::batch_wait>({.key = "batch_wait", .type = duration, .default_text = "100ms", .max = 60'000, .help = "How long a record waits for others to fill its batch."}),
  };
  if (defaults.connections.empty()) return rows;
  rows.push_back(service_option<&S::connections>({.key = "connections", .type = integer, .default_text = defaults.connections, .min = 1, .max = 64, .help = "Parallel requests, each on a thread of its own. All records of a key use the same connection."}));
  return rows;
}

ServiceOptions timeout_options() {
  return {service_option<&ServiceConfig::timeout>({.key = "timeout", .type = OptionType::duration, .default_text = "30s", .min = 100, .max = 120'000, .help = "A request that makes no progress for this long is sent again."})};
}

ServiceOptions tls_options() {
  using S = ServiceConfig;
  return join_options({timeout_options(), {
    service_option<&S::cafile>({.key = "cafile", .help = "CA certificates that verify the service. Defaults to the system's CAs."}),
    service_option<&S::certfile>({.key = "certfile", .help = "Client certificate, if the service requires one."}),
    service_option<&S::keyfile>({.key = "keyfile", .help = "Private key for certfile."}),
  }});
}

ServiceOptions login_options() {
  using S = ServiceConfig;
  return {
    service_option<&S::username>({.key = "username", .help = "User name for HTTP basic authentication."}),
    service_option<&S::password>({.key = "password", .secret = true, .help = "Password for username."}),
    service_option<&S::headers>({.key = "header", .secret = true, .repeats = true, .help = "Additional HTTP header: a name and a value, such as 'Authorization Bearer TOKEN'."}),
  };
}
// clang-format on

ServiceOptions join_options(std::initializer_list<ServiceOptions> groups) {
  ServiceOptions rows;
  for (const ServiceOptions& group : groups) rows.insert(rows.end(), group.begin(), group.end());
  return rows;
}

}  // namespace naru::broker
