// broker/sink/service/service_setup.cpp
#include "broker/sink/service/service_setup.hpp"

#include <algorithm>
#include <array>

#include "broker/text/ascii_case.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {

std::optional<std::pair<Bytes, Bytes>> parse_header_option(BytesView line) {
  const std::size_t end = line.find_first_of(" \t:");
  if (end == 0 || end == BytesView::npos) return std::nullopt;
  const BytesView name = line.substr(0, end), value = trim(line.substr(end + 1));
  if (value.empty() || percent_encode(name) != name) return std::nullopt;
  return std::pair{Bytes{name}, Bytes{value}};
}

ServiceSetup::ServiceSetup(const ServiceConfig& service_config, Bytes sink_name, Bytes stream_name)
    : config(service_config),
      sink(std::move(sink_name)),
      stream(std::move(stream_name)),
      faults_(faults_of_aws(config)) {
  constexpr auto reserved = std::to_array<BytesView>(
      {"host", "content-length", "transfer-encoding", "expect", "idempotency-key"});
  std::size_t logins = (config.username.empty() ? 0 : 1) + (config.token.empty() ? 0 : 1) +
                       (config.region.empty() ? 0 : 1);
  for (const Bytes& line : config.headers) {
    const auto header = parse_header_option(line);
    if (!header) {
      fail("header needs a name and a value, such as: X-Api-Key 1234");
    } else if (std::ranges::count(reserved, ascii_lower(header->first)) != 0) {
      fail("header " + header->first + " is set by the sink");
    } else if (ascii_lower(header->first) == "authorization") {
      ++logins;
    }
  }
  if (logins > 1) {
    fail("sink " + sink +
         " can use only one of username, token, region and an Authorization header");
  }
  if (config.username.empty() && !config.password.empty()) fail("password needs a username");
  if (config.certfile.empty() != config.keyfile.empty()) {
    fail("certfile and keyfile must be set together");
  }
}

const Bytes& ServiceSetup::require(const Bytes& value, BytesView usage) {
  if (value.empty()) fail("sink " + sink + " has no '" + Bytes{usage} + "'");
  return value;  // NOLINT(bugprone-return-const-ref-from-parameter): it is a member of `config`.
}

HttpUrl ServiceSetup::url(BytesView key, bool is_secret) {
  if (require(config.url, Bytes{key} + " URL").empty()) return {};
  auto parsed = HttpUrl::parse(config.url);
  if (!parsed) {
    fail(Bytes{key} + ": " + parsed.error().text);
    return {};
  }
  if (!is_secret && !parsed->query.empty()) fail(Bytes{key} + " must not have a query");
  if (parsed->scheme == "http" && !(config.cafile + config.certfile).empty()) {
    fail(Bytes{key} + " must start with https:// if cafile or certfile is set");
  }
  return std::move(*parsed);
}

HttpUrl ServiceSetup::aws_url(BytesView service) {
  require(config.region, "region NAME");
  if (!config.url.empty()) return url("endpoint");
  auto parsed = HttpUrl::parse(aws_endpoint(service, config.region));
  return parsed ? std::move(*parsed) : HttpUrl{};  // A wrong region is reported already.
}

std::optional<KeyTemplate> ServiceSetup::key_template(BytesView key, BytesView text) {
  TextFault fault;
  auto parsed = KeyTemplate::parse(text, fault);
  const auto misuse = parsed ? parsed->fields().fault_in_sink() : std::optional{fault};
  if (!misuse) return parsed;
  fail(Bytes{key} + " '" + Bytes{text} + "': " + misuse->text);
  return std::nullopt;
}

}  // namespace naru::broker
