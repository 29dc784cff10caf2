// The table of LimitConfig's options.

#include "broker/config/access_options.hpp"
#include "broker/config/config.hpp"
#include "storage/base/format_version.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

using enum OptionType;

ClientLimits client_limits(const LimitConfig& config) {
  ClientLimits limits;
  limits.connect_timeout = config.connect_timeout;
  limits.subscriptions = config.client_subscriptions;
  limits.filter_levels = config.filter_levels;
  limits.publish_rate = config.client_publish_rate;
  limits.byte_rate = config.client_byte_rate;
  limits.ends_fast_clients = config.on_client_rate == OnClientRate::disconnect;
  limits.command_retention = static_cast<StoreMillis>(config.command_retention.count());
  return limits;
}

// clang-format off
std::vector<OptionRow<Config>> with_limit_options(std::vector<OptionRow<Config>> rows) {
  using L = LimitConfig;
  std::vector<OptionRow<Config>> more = {
    access_option<&L::max_connections, Config>({.key = "global_max_connections", .type = integer, .default_text = "-1", .min = -1, .max = 10'000'000, .help = "Maximum connections across all listeners; -1 or 0 for no limit."}),
    access_option<&L::max_clients, Config>({.key = "global_max_clients", .type = integer, .default_text = "-1", .min = -1, .max = 10'000'000, .help = "The same as global_max_connections. Unlike in mosquitto, offline sessions do not count."}),
    access_option<&L::connections_per_address, Config>({.key = "max_connections_per_address", .type = integer, .default_text = "0", .max = 10'000'000, .reloadable = true, .help = "Maximum connections from one address (IPv6: one /64); 0 for no limit."}),
    access_option<&L::connection_rate, Config>({.key = "max_connection_rate", .type = integer, .default_text = "0", .max = 1'000'000, .unit = "connections a second", .reloadable = true, .help = "Maximum new connections per second; 0 for no limit."}),
    access_option<&L::connection_rate_per_address, Config>({.key = "max_connection_rate_per_address", .type = integer, .default_text = "0", .max = 1'000'000, .unit = "connections a second", .reloadable = true, .help = "Maximum new connections per second from one address (IPv6: one /64); 0 for no limit."}),
    access_option<&L::connect_timeout, Config>({.key = "connect_timeout", .type = duration, .default_text = "10s", .min = 100, .max = 600'000, .reloadable = true, .help = "Time allowed from accepting a connection to CONNACK, including the TLS, WebSocket and PROXY handshakes."}),
    access_option<&L::client_subscriptions, Config>({.key = "max_client_subscriptions", .type = integer, .default_text = "10000", .min = 1, .max = 100'000, .reloadable = true, .help = "Maximum subscriptions per client. Further ones are rejected with 0x97 (Quota exceeded); existing ones are kept."}),
    access_option<&L::filter_levels, Config>({.key = "max_filter_levels", .type = integer, .default_text = "128", .min = 1, .max = limits::filter_levels, .reloadable = true, .help = "Maximum levels in a topic filter. A deeper one is rejected with 0x8F (Topic Filter invalid)."}),
    access_option<&L::client_publish_rate, Config>({.key = "max_client_publish_rate", .type = integer, .default_text = "0", .max = 1'000'000'000, .unit = "publishes a second", .reloadable = true, .help = "Maximum publish rate per client, with a burst of one second's worth; 0 for no limit."}),
    access_option<&L::client_byte_rate, Config>({.key = "max_client_byte_rate", .type = bytes, .default_text = "0", .max = 4'000'000'000, .unit = "a second", .reloadable = true, .help = "Maximum MQTT bytes per second from one client, with a burst of one second's worth; 0 for no limit."}),
    access_option<&L::on_client_rate, Config>({.key = "on_client_rate", .type = word, .default_text = "wait", .words = "wait disconnect", .reloadable = true, .help = "Action when a client exceeds a rate limit. wait pauses reading and loses nothing. disconnect closes the connection, in MQTT 5 with 0x96 (Message rate too high)."}),
    access_option<&L::flapping_ban, Config>({.key = "flapping_ban", .type = duration, .default_text = "0", .max = 365LL * 24 * 3600 * 1000, .reloadable = true, .help = "How long to ban a client id that connects 20 times, or is taken over 10 times, within five minutes; 0 for no such bans."}),
    access_option<&L::api_request_rate, Config>({.key = "max_api_request_rate", .type = integer, .default_text = "1000", .max = 1'000'000, .unit = "requests a second", .help = "Maximum request rate of one token on an http_api listener, with a burst of one second's worth; 0 for no limit. Requests without a credential count by address."}),
    access_option<&L::max_format_version, Config>({.key = "max_format_version", .type = integer, .default_text = "6", .min = base_format_version, .max = format_version_max, .help = "Highest format version to which this node, and with it its cluster, rises. Set the current version before an upgrade to be able to undo it. The version never falls, and is at least 5."}),
    access_option<&L::behaviour, Config>({.key = "behaviour", .type = word, .words = "0.3 0.4 0.5", .reloadable = true, .help = "Has no effect. narud warns at its start if the value is not 0.5; see upgrades.md."}),
    access_option<&L::command_retention, Config>({.key = "command_retention", .type = duration, .default_text = "7d", .max = 3650LL * 24 * 3600 * 1000, .help = "How long a command is kept after its final state; at least until its expiry. Until then, a request with the same id returns that command instead of running it again."}),
    access_option<&L::memory_limit, Config>({.key = "memory_limit", .type = bytes, .default_text = "0", .max = 1LL << 50, .help = "Process memory above which new work is rejected: clients without a session with 0x89 (Server busy), persisted messages and new sessions with 0x97 (Quota exceeded). Heavy publishers are throttled. 0 uses 90 % of the cgroup's or the machine's memory."}),
  };
  for (OptionRow<Config>& row : more) rows.push_back(std::move(row));
  return rows;
}
// clang-format on

}  // namespace naru::broker
