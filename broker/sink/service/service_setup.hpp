// broker/sink/service/service_setup.hpp
//
// ServiceSetup gives a service's constructor its options, and collects what is wrong with them. The
// configuration is checked by constructing the service, so the check and the start cannot disagree.
//
// No IO. Lives for one construction. Borrows the configuration.
#pragma once

#include <optional>
#include <vector>

#include "broker/net/http_client/http_transport.hpp"
#include "broker/rules/key_template.hpp"
#include "broker/sink/batch_queue.hpp"
#include "broker/sink/service/service_config.hpp"

namespace naru::broker {

class ServiceSetup {
 public:
  // Checks the options that all services share.
  ServiceSetup(const ServiceConfig& service_config, Bytes sink_name, Bytes stream_name);

  const ServiceConfig& config;
  const Bytes sink, stream;

  // `text` begins with the key of the wrong option, if there is one.
  void fail(Bytes text) { faults_.push_back(std::move(text)); }
  const std::vector<Bytes>& faults() const { return faults_; }

  // Returns the value. `usage` shows the missing line: "bucket NAME".
  const Bytes& require(const Bytes& value, BytesView usage);
  // Reads config.url, which is required. A query is allowed only in a secret URL.
  HttpUrl url(BytesView key, bool is_secret = false);
  // Reads config.url, or else returns the address of the AWS service in config.region.
  HttpUrl aws_url(BytesView service);
  std::optional<KeyTemplate> key_template(BytesView key, BytesView text);
  BatchLimits limits(bool one_per_key = false) const {
    return {config.batch_records, config.batch_bytes, config.batch_wait, one_per_key};
  }

 private:
  std::vector<Bytes> faults_;
};

// Splits the value of a `header` option. Returns nothing unless it has a valid name and a value.
std::optional<std::pair<Bytes, Bytes>> parse_header_option(BytesView line);

}  // namespace naru::broker
