// broker/config/sink_grants.cpp
#include "broker/config/sink_grants.hpp"

#include <sstream>

#include "broker/config/config.hpp"
#include "broker/config/host_port.hpp"
#include "broker/net/http_client/http_transport.hpp"
#include "broker/text/host_pattern.hpp"

namespace naru::broker {
namespace {

std::pair<std::string_view, std::string_view> split_secret_line(std::string_view line) {
  const std::string_view name = line.substr(0, line.find_first_of(" \t"));
  return {name, trim(line.substr(name.size()))};
}

}  // namespace

// clang-format off
std::vector<OptionRow<Config>> with_sink_grant_options(std::vector<OptionRow<Config>> rows) {
  rows.push_back(access_option<&SinkGrants::api_sink_host, Config>({.key = "api_sink_host", .reloadable = true, .repeats = true, .help = "HOST:PORT or *.DOMAIN:PORT that sinks defined through the API may connect to, followed by any of secret=NAME, cafile=PATH, aws=node and aws_metadata_url=URL. If not set, no sink can be defined."}));
  rows.push_back(access_option<&SinkGrants::api_sink_secret, Config>({.key = "api_sink_secret", .reloadable = true, .secret = true, .repeats = true, .help = "A name and a value. A sink defined through the API uses it as ${secret:NAME}, if its api_sink_host has secret=NAME."}));
  return rows;
}
// clang-format on

Result<HostGrant> parse_host_grant(std::string_view line) {
  std::istringstream words{std::string{line}};
  std::string item;
  words >> item;
  const auto address = parse_host_port(item, 0);
  if (!address || address->port == 0 ||
      !is_plain_host(address->host.substr(address->host.starts_with("*.") ? 2 : 0))) {
    return Error{Errc::invalid, "expected HOST:PORT or *.DOMAIN:PORT"};
  }
  HostGrant grant;
  grant.pattern = join_host_port(address->host, std::to_string(address->port));
  while (words >> item && !item.starts_with('#')) {
    const std::string value = item.substr(item.find('=') + 1);
    if (item.starts_with("secret=") && is_config_name(value)) {
      grant.secrets.insert(value);
    } else if (item.starts_with("cafile=") && !value.empty()) {
      grant.cafile = value;
    } else if (item == "aws=node") {
      grant.has_node_aws = true;
    } else if (item.starts_with("aws_metadata_url=") && HttpUrl::parse(value)) {
      grant.aws_metadata_url = value;
    } else {
      return Error{Errc::invalid,
                   "expected secret=NAME, cafile=PATH, aws=node or aws_metadata_url=URL after the "
                   "host"};
    }
  }
  if (!grant.aws_metadata_url.empty() && !grant.has_node_aws)
    return Error{Errc::invalid, "aws_metadata_url needs aws=node"};
  return grant;
}

std::vector<HostGrant> host_grants(const SinkGrants& grants) {
  std::vector<HostGrant> hosts;
  for (const std::string& line : grants.api_sink_host) {
    if (auto grant = parse_host_grant(line)) hosts.push_back(std::move(*grant));
  }
  return hosts;
}

std::optional<std::string> find_sink_secret(const SinkGrants& grants, std::string_view name) {
  for (const std::string& line : grants.api_sink_secret) {
    const auto [own_name, value] = split_secret_line(line);
    if (own_name == name) return std::string{value};
  }
  return std::nullopt;
}

std::vector<std::string> faults_of_sink_secrets(const SinkGrants& grants) {
  constexpr std::size_t value_bytes_min = 4;  // ServiceTransport hides no shorter one in an error.
  std::vector<std::string> faults;
  std::set<std::string_view> names;
  std::size_t number = 0;
  for (const std::string& line : grants.api_sink_secret) {
    // A wrong line's first word may be the secret itself.
    const std::string title = "api_sink_secret number " + std::to_string(++number);
    const auto [name, value] = split_secret_line(line);
    if (!is_config_name(name) || value.size() < value_bytes_min) {
      faults.push_back(title + " needs a name, and then a value of at least 4 bytes");
    } else if (!names.insert(name).second) {
      faults.push_back(title + " repeats the name of an earlier one");
    }
  }
  return faults;
}

}  // namespace naru::broker
