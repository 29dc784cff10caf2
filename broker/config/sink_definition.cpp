// broker/config/sink_definition.cpp
#include "broker/config/sink_definition.hpp"

#include <algorithm>
#include <array>
#include <sstream>

#include "broker/config/config.hpp"
#include "broker/config/host_port.hpp"
#include "broker/sink/postgres/pg_confined.hpp"
#include "broker/sink/service/sink_service.hpp"
#include "broker/text/host_pattern.hpp"

namespace naru::broker {
namespace {

constexpr std::string_view secret_opening = "${secret:";

// A string can name a file or a host, so a new option of that type is refused until it is here.
// clang-format off
constexpr auto definable_strings = std::to_array<std::string_view>({
  "from", "url", "endpoint", "queue_url", "brokers", "region",
  "username", "password", "token", "header", "sasl_username", "sasl_password",
  "aws_access_key_id", "aws_secret_access_key",
  "topic", "bucket", "prefix", "partition", "index", "index_date", "database", "org", "table",
  "stream_name", "measurement", "metric", "tag", "fields", "time", "columns", "column_types",
  "encryption", "kms_key_id", "body_template",
});
// clang-format on

Error invalid_sink(std::string message) { return {Errc::invalid, std::move(message)}; }

// Returns true for "NAME " and "NAME SCHEME ".
bool is_header_start(std::string_view start) {
  const auto header = parse_header_option(std::string{start} + "value");
  return start.ends_with(' ') && header && std::ranges::count(header->second, ' ') <= 1;
}

// Builds one sink. Each step requires that the earlier ones have succeeded.
class DefinedSinkBuilder {
 public:
  DefinedSinkBuilder(SinkConfig& sink, const SinkGrants& grants) : sink_(sink), grants_(grants) {}

  Result<void> set_options(const DefinedOptions& options) {
    const std::vector<SinkOptionRow> rows = definable_options(kind_of(sink_));
    std::string_view previous;
    for (const auto& [key, given] : options) {
      const bool is_repeated = std::exchange(previous, key) == key;
      const SinkOptionRow* const row = find_option(rows, key);
      if (is_repeated && (row == nullptr || !row->spec.repeats))
        return invalid_sink(key + " takes one value");
      if (key == "kind") continue;
      if (row == nullptr && find_option(kind_of(sink_).options, key) != nullptr)
        return invalid_sink(key + " can be set only in the configuration file");
      if (row == nullptr) return invalid_sink("unknown option '" + key.substr(0, 80) + "'");
      const Result<std::string> resolved = resolve_secret(row->spec, trim(given));
      if (!resolved) return resolved.error();
      const auto value = parse_option(row->spec, *resolved);
      if (!value) return value.error();
      if (const auto fault = fault_in_text(sink_, key, *resolved))
        return invalid_sink(key + ": " + fault->text);
      row->set(sink_, *value);
    }
    return {};
  }

  // Checks the sink's hosts against the grants, and gives it the options that those carry.
  Result<void> confine() {
    if (is_kind("postgres")) return confine_postgres();
    if (auto checked = check(); !checked) return checked;
    return sink_.kind == SinkKind::kafka ? confine_kafka() : confine_http();
  }

  Result<void> check() const {
    const std::vector<ConfigFault> faults = faults_of(sink_);
    if (faults.empty()) return check_partition_names(sink_.service);
    return invalid_sink(faults.front().text);
  }

 private:
  bool is_kind(std::string_view name) const { return kind_of(sink_).name == name; }

  Result<std::string> resolve_secret(const OptionSpec& spec, std::string_view given) {
    const std::string key{spec.key};
    const std::size_t at = given.find(secret_opening);
    const bool has_secret = at != std::string_view::npos;
    if (!spec.secret && has_secret) return invalid_sink(key + " cannot hold a secret");
    const auto header = key == "header" ? parse_header_option(given) : std::nullopt;
    const bool is_public = !spec.secret ||
                           (header && ascii_lower(header->first) == "content-type") ||
                           (key == "url" && given.find('?') == std::string_view::npos);
    if (is_public && !has_secret) return std::string{given};

    const std::string start{given.substr(0, at)};
    std::string name;
    if (has_secret && given.ends_with('}')) {
      name = given.substr(at + secret_opening.size());
      name.pop_back();
    }
    if (!is_config_name(name) || !(key == "header" ? is_header_start(start) : start.empty())) {
      std::string form = " must be ";
      if (key == "header") form += "HEADER [SCHEME] ";
      if (key == "url") form += "a URL without a query, or ";
      return invalid_sink(key + form + "${secret:NAME}, with the name of an api_sink_secret");
    }
    const auto value = find_sink_secret(grants_, name);
    if (!value)
      return Error{Errc::refused, "the configuration file has no 'api_sink_secret " + name + "'"};
    // ServiceTransport hides only a header's last word in an error response.
    if (key == "header" && value->find(' ') != std::string::npos)
      return invalid_sink("a header's secret must be one word; put a scheme in the definition");
    secrets_.insert(name);
    return start + *value;
  }

  // Returns the grants of the hosts that may receive all of the sink's credentials.
  std::vector<HostGrant> sufficient_grants() const {
    std::vector<HostGrant> hosts = host_grants(grants_);
    std::erase_if(hosts, [this](const HostGrant& each) {
      return !std::ranges::includes(each.secrets, secrets_) ||
             (needs_node_aws_ && !each.has_node_aws);
    });
    return hosts;
  }

  Result<HostGrant> find_grant(const std::optional<HostPort>& address) const {
    if (!address || address->port == 0 || !is_plain_host(address->host))
      return invalid_sink("the host must be one name or IP address, with a valid port");
    const std::string port = std::to_string(address->port);
    for (HostGrant& each : sufficient_grants()) {
      if (matches_host(each.pattern, address->host, port)) return std::move(each);
    }
    std::string line = "api_sink_host " + join_host_port(address->host, port);
    for (const std::string& name : secrets_) line.append(" secret=").append(name);
    if (needs_node_aws_) line += " aws=node";
    return Error{Errc::refused, "the configuration file has no '" + line + "'"};
  }

  Result<void> confine_http() {
    ServiceConfig& service = sink_.service;
    const Bytes aws_service = make_service_of(sink_)->traits().signs_as;
    needs_node_aws_ = !aws_service.empty() && service.aws_access_key_id.empty();
    auto url = HttpUrl::parse(service.url.empty() ? aws_endpoint(aws_service, service.region)
                                                  : service.url);
    if (!url) return url.error();
    // As S3Bucket addresses it.
    if (is_kind("s3") && service.url.empty() && service.destination.find('.') == Bytes::npos)
      url->authority.insert(0, service.destination + '.');
    const auto grant =
        find_grant(parse_host_port(url->authority, url->scheme == "https" ? 443 : 80));
    if (!grant) return grant.error();
    service.cafile = grant->cafile;
    if (needs_node_aws_) service.aws_metadata_url = grant->aws_metadata_url;
    return {};
  }

  Result<void> confine_kafka() {
    needs_node_aws_ =
        sink_.sasl_mechanism == SaslMechanism::aws_msk_iam && sink_.aws_access_key_id.empty();
    for (const auto& [key, value] : access_properties(sink_)) {
      if (key != "bootstrap.servers") continue;
      std::istringstream brokers{value};
      for (std::string broker; std::getline(brokers, broker, ',');) {
        const auto grant = find_grant(parse_host_port(broker, 0));
        if (!grant) return grant.error();
        if (sink_.cafile.empty()) sink_.cafile = grant->cafile;
        if (needs_node_aws_) sink_.aws_metadata_url = grant->aws_metadata_url;
      }
    }
    for (const HostGrant& each : sufficient_grants()) {
      if (each.cafile.empty() || each.cafile == sink_.cafile)
        sink_.permitted_brokers.push_back(each.pattern);
    }
    return {};
  }

  Result<void> confine_postgres() {
    ServiceConfig& service = sink_.service;
    const auto address = PgAddress::parse(service.url);
    if (!address) return address.error();
    if (service.password.empty()) return invalid_sink("password is required, as ${secret:NAME}");
    const auto grant = find_grant(HostPort{address->host, parse_port(address->port).value_or(0)});
    if (!grant) return grant.error();
    auto conninfo = address->confined_conninfo(std::exchange(service.password, {}), grant->cafile);
    if (!conninfo) return conninfo.error();
    service.url = std::move(*conninfo);
    return {};
  }

  SinkConfig& sink_;
  const SinkGrants& grants_;
  std::set<std::string> secrets_;  // The names of those that the options use.
  bool needs_node_aws_ = false;    // Set if the sink signs requests and has no keys of its own.
};

}  // namespace

std::vector<SinkOptionRow> definable_options(const SinkKindRow& kind) {
  std::vector<SinkOptionRow> rows;
  if (kind.kind == SinkKind::file) return rows;
  for (const SinkOptionRow& row : kind.options) {
    const bool is_listed = std::ranges::count(definable_strings, row.spec.key) != 0;
    if (row.spec.type == OptionType::text && !is_listed) continue;
    rows.push_back(row);
    if (kind.name == "http" && row.spec.key == "url")
      rows.back().spec.help =
          "URL that receives the batches. If any part of it is secret, give ${secret:NAME} for the "
          "whole URL.";
    if (row.spec.secret && row.spec.key == "header")
      rows.back().spec.help =
          "Additional HTTP header, such as 'Authorization Bearer ${secret:NAME}'.";
    if (kind.name != "postgres" || row.spec.key != "url") continue;
    // The file has the password in the URL. A definition keeps the two apart.
    rows.back().spec.secret = false;
    rows.back().spec.help = "postgresql://USER@HOST:PORT/DATABASE, optionally with ?sslmode=MODE.";
    const auto set_password = [](SinkConfig& sink, const OptionValue& value) {
      sink.service.password = std::get<std::string>(value);
    };
    rows.push_back(
        {{.key = "password", .secret = true, .help = "Password of the user."}, set_password, {}});
  }
  return rows;
}

Result<SinkConfig> outline_defined_sink(const std::string& name, const DefinedOptions& options) {
  if (!is_config_name(name))
    return invalid_sink("a name must be 1 to 64 letters, digits, '_', '-' and '.'");
  const auto value_of = [&options](std::string_view key) {
    const auto found = std::ranges::find(options, key, &DefinedOptions::value_type::first);
    return found == options.end() ? std::string_view{} : trim(found->second);
  };
  const auto kind = std::ranges::find(sink_kinds(), value_of("kind"), &SinkKindRow::name);
  if (kind == sink_kinds().end()) {
    std::string message = "kind must be one of:";
    for (const SinkKindRow& each : sink_kinds()) {
      if (each.kind != SinkKind::file) message.append(" ").append(each.name);
    }
    return invalid_sink(std::move(message));
  }
  if (kind->kind == SinkKind::file)
    return invalid_sink("a file sink can be set only in the configuration file");
  if (!is_config_name(value_of("from"))) return invalid_sink("from must name a stream");
  SinkConfig sink;
  set_defaults(sink, kind->options);
  sink.name = name;
  sink.kind = kind->kind;
  sink.service_kind = kind->service_kind;
  sink.from = value_of("from");
  sink.is_defined = true;
  return sink;
}

Result<SinkConfig> complete_defined_sink(SinkConfig sink, const DefinedOptions& options,
                                         const SinkGrants& grants) {
  DefinedSinkBuilder builder{sink, grants};
  Result<void> step = builder.set_options(options);
  if (step) step = builder.confine();
  if (step) step = builder.check();
  if (!step) return step.error();
  return sink;
}

}  // namespace naru::broker
