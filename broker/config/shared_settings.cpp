#include "broker/config/shared_settings.hpp"

#include <algorithm>
#include <limits>
#include <set>

#include "broker/auth/packaged_acl.hpp"
#include "broker/auth/text_file.hpp"
#include "broker/config/expiry_config.hpp"
#include "broker/config/kafka_options.hpp"
#include "broker/text/digest.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

namespace {

// Short, so that it does not confirm a guess of a secret.
std::string setting_digest(BytesView text) { return encode_base64url(sha256(text).substr(0, 3)); }

bool is_local_to_node(const OptionSpec& spec) {
  static const auto kafka_access = with_kafka_access<SinkConfig>({});
  const auto keys = {"directory", "lookup",   "proto_file", "proto_path",
                     "url",       "endpoint", "username"};
  return spec.secret || std::ranges::count(keys, spec.key) != 0 ||
         find_option(kafka_access, spec.key) != nullptr;
}

template <class Section, class Rows>
std::string section_digest(const Section& section, const Rows& rows) {
  Section defaults;
  set_defaults(defaults, rows);
  std::string text;
  for (const auto& row : rows) {
    const std::vector<OptionValue> values = row.get(section);
    if (values != row.get(defaults) && !is_local_to_node(row.spec)) {
      append_option(text, row.spec, values);
    }
  }
  return setting_digest(text);
}

std::string stream_digest(const StreamConfig& stream) {
  StreamConfig packaged;
  set_defaults(packaged, stream_options());
  packaged.retention = std::chrono::days{30};
  packaged.follow_disk = true;
  std::string digest = section_digest(stream, stream_options());
  if (digest != section_digest(packaged, stream_options())) return digest;
  return std::string{packaged_digest};
}

// Ignores empty lines, comments and the kind of line ending. The order of users does not matter.
std::string access_file_digest(std::string_view key, const std::string& path) {
  const auto text = read_text(path, std::numeric_limits<std::size_t>::max());
  if (!text) return "unreadable";
  if (key == "jwt_secret_file" || key == "command_signing_key") return setting_digest(*text);
  std::vector<std::string> lines;
  faults_of_lines(*text, path, [&](std::string_view line, unsigned /*number*/) {
    if (!trim(line).empty() && !line.starts_with('#')) lines.emplace_back(line);
    return std::string{};
  });
  if (key == "password_file") std::ranges::sort(lines);
  std::string joined;
  for (const std::string_view line : lines) joined.append(line).push_back('\n');
  if (joined == packaged_acl_rules) return std::string{packaged_digest};
  return setting_digest(joined);
}

// Listeners cannot be matched across nodes, so the files of all listeners count as one set.
void add_access_files(const Config& config, std::map<std::string, std::string>& digests) {
  std::set<std::pair<std::string, std::string>> files, contents;
  files.emplace("command_signing_key", config.command_signing_key);
  if (!config.device_ca.empty()) files.emplace("device_ca", config.device_ca + "/ca.crt");
  for (const ListenerConfig& listener : config.listeners) {
    const std::string& url = access_of(config, listener).jwt_jwks_url;
    if (!url.empty()) contents.emplace("jwt_jwks_url", setting_digest(url));
    files.emplace("password_file", password_file_of(config, listener));
    files.emplace("acl_file", acl_file_of(config, listener));
    files.emplace("jwt_secret_file", access_of(config, listener).jwt_secret_file);
    files.emplace("jwt_key_file", access_of(config, listener).jwt_key_file);
  }
  for (const auto& [key, path] : files) {
    if (!path.empty()) contents.emplace(key, access_file_digest(key, path));
  }
  for (const auto& [key, digest] : contents) digests[key] += digest;
}

// The zones share one digest, because there can be thousands.
void add_alerting(const Config& config, std::map<std::string, std::string>& digests) {
  for (const AlertConfig& alert : config.alerts) {
    digests["alert " + alert.name] = section_digest(alert, alert_options());
  }
  for (TripConfig trip : config.trips) {
    // The digest of 0.5.0 omits this value. Another digest would turn a mixed cluster red.
    if (trip.silent == std::chrono::minutes{15}) trip.silent.reset();
    digests["trip " + trip.name] = section_digest(trip, trip_options());
  }
  std::set<std::string> zones;
  for (const ZoneConfig& zone : config.zones) {
    zones.insert(zone.name + " " + std::to_string(zone.margin) + " " + zone.area.digest);
  }
  std::string joined;
  for (const std::string& zone : zones) joined += zone;
  if (!zones.empty()) digests["zones"] = setting_digest(joined);
}

}  // namespace

std::string earlier_packaged_digest(std::string_view setting) {
  return setting.starts_with("stream ") ? setting_digest({}) : "";
}

std::map<std::string, std::string> shared_setting_digests(const Config& config) {
  std::map<std::string, std::string> digests;
  digests["command_prefix"] = setting_digest(config.command_prefix);
  if (!config.commands) digests["command_prefix"] = "off";
  if (config.aws_iot) digests["aws_iot"] = "on";
  if (config.chirpstack) digests["chirpstack"] = "on";
  if (config.shared_subscription_strategy == SharingStrategy::by_publisher) {
    digests["shared_subscription_strategy"] = "by_publisher";
  }
  std::string expiries;
  for (const DefaultExpiry& line : parse_default_expiries(config.default_message_expiry))
    expiries += line.filter + " " + std::to_string(line.seconds) + "\n";
  if (!expiries.empty()) digests["default_message_expiry"] = setting_digest(expiries);
  for (const RuleConfig& rule : config.rules) {
    digests["rule " + rule.name] = section_digest(rule, rule_options());
    if (rule.schema.compiled) digests["rule " + rule.name] += setting_digest(rule.schema.digest);
  }
  for (const StreamConfig& stream : config.streams) {
    digests["stream " + stream.name] = stream_digest(stream);
  }
  for (const SinkConfig& sink : config.sinks) {
    digests["sink " + sink.name] = section_digest(sink, kind_of(sink).options);
  }
  for (const CommandGrantConfig& grant : config.command_grants) {
    digests["command_grant " + grant.name] =
        section_digest(grant, command_grant_options()) + setting_digest(grant.username);
  }
  for (const MappingConfig& mapping : config.mappings)
    digests["mapping " + mapping.name] = section_digest(mapping, mapping_options());
  add_alerting(config, digests);
  add_access_files(config, digests);
  return digests;
}

}  // namespace naru::broker
