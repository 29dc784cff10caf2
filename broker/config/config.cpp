// broker/config/config.cpp: the tables of all options, ours and those of mosquitto that we know of,
// and what only walks them.

#include "broker/config/config.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <utility>

#include "broker/config/access_options.hpp"
#include "broker/config/alert_streams.hpp"
#include "broker/config/api_config.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/config/expiry_config.hpp"
#include "broker/text/ascii_case.hpp"
#include "broker/text/parse_number.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {
namespace {

using enum OptionType;

constexpr std::int64_t day_millis = 24 * 3600 * 1000LL;
constexpr std::int64_t year_millis = 365 * day_millis;
constexpr std::int64_t gib = 1LL << 30;

// clang-format off
struct ForeignKeys {
  std::string_view keys;  // Separated by spaces.
  ForeignKey what;
};
constexpr bool protective = true, harmless = false;
constexpr std::string_view listener = "listener", bridge = "connection", rule = "rule";
constexpr std::string_view no_engine = "the key must be a PEM file without a passphrase: remove the line";
constexpr std::string_view no_effect = "it has no effect in Naru and can be removed";
constexpr std::string_view journal_keeps = "sessions and messages are always persisted immediately, so it has no effect and can be removed";

constexpr ForeignKeys foreign_keys[] = {
  {"persistence retained_persistence", {harmless, {}, "true", journal_keeps}},
  {"check_retain_source", {harmless, {}, "false", "subscribers still receive a retained message after its publisher loses write access: clear it with 'naru retained clear FILTER'"}},
  {"retain_expiry_interval", {harmless, {}, {}, "expired retained messages are never delivered, so it has no effect and can be removed"}},
  {"enable_control_api", {harmless, {}, "false", "the $CONTROL topics are not served: use the naru command or the HTTP API"}},
  {"allow_duplicate_messages", {harmless, {}, "false", "a client with overlapping subscriptions gets one copy of a message"}},
  {"set_tcp_nodelay", {harmless, {}, "true", "TCP_NODELAY is always set"}},
  {"auth_plugin_deny_special_chars", {harmless, {}, "true", "no ACL pattern grants anything to a name with '+', '#' or '/'"}},
  {"log_facility log_timestamp log_timestamp_format retry_interval", {harmless, {}, {}, no_effect}},
  {"store_clean_interval websockets_log_level", {harmless, {}, {}, no_effect}},
  {"autosave_interval autosave_on_changes persistence_file", {harmless, {}, {}, journal_keeps}},
  {"user", {harmless, {}, {}, "narud does not switch users: set User= in the systemd unit"}},

  {"tls_engine tls_engine_kpass_sha1", {protective, listener, {}, no_engine}},
  {"tls_keyform", {protective, listener, "pem", no_engine}},
  {"dhparamfile", {harmless, listener, {}, "DHE ciphers use the standard groups of OpenSSL"}},
  {"proxy_protocol_v2_require_tls", {protective, listener, "false", "this is not supported: remove the line"}},
  {"websockets_headers_size packet_buffer_size", {harmless, listener, {}, "a WebSocket request can always have 64 KiB of headers, the most that mosquitto allows"}},
  {"mptcp", {harmless, listener, {}, "clients that ask for Multipath TCP fall back to TCP"}},

  {"bridge_require_ocsp", {protective, bridge, "false", "OCSP stapling is not checked: remove the line only if that is acceptable"}},
  {"local_password", {harmless, bridge, {}, "a bridge needs no password here: remove the line"}},
  {"bridge_bind_interface", {harmless, bridge, {}, "choose the local address with bridge_bind_address"}},
  {"bridge_max_topic_alias", {harmless, bridge, {}, no_effect}},
  {"bridge_reload_type", {harmless, bridge, {}, "a changed bridge takes effect when narud restarts"}},

  {"header", {protective, rule, {}, "stream records have no headers: add the value with select"}},
};
// clang-format on

// -- Faults of texts, by key: a sentence, or nothing where the text is fine.
// -----------------------

std::string fault_of_prefix(std::string_view prefix) {
  const bool odd = prefix.find_first_of("+#$") != std::string_view::npos ||
                   prefix.starts_with('/') || prefix.ends_with('/');
  return odd ? "it must be topic levels without '+', '#' or '$', and without a leading or trailing "
               "'/'"
             : "";
}

std::string fault_of_log_dest(std::string_view dest) {
  static constexpr std::array<std::string_view, 6> plain = {"stderr", "stdout", "syslog",
                                                            "topic",  "dlt",    "none"};
  const std::string_view word = dest.substr(0, dest.find(' '));
  if (std::find(plain.begin(), plain.end(), word) != plain.end()) return {};
  if (dest.starts_with("file ") && !trim(dest.substr(5)).empty()) return {};
  return "expected stderr, 'file PATH' or none";
}

// The reference page. An option that an earlier section has in the same form is only named.
struct ReferencePage {
  std::string text;
  std::map<std::string, std::string> first_section;  // By table row.

  template <class Rows>
  void append_table(const std::string& title, const Rows& rows, bool reloads_whole = false) {
    std::vector<OptionSpec> specs;
    for (const auto& row : rows) {
      if (row.spec.is_for_tests) continue;
      specs.push_back(row.spec);
      specs.back().reloadable = row.spec.reloadable || reloads_whole;
    }
    append_specs(title, specs);
  }

  void append_specs(const std::string& title, const std::vector<OptionSpec>& specs) {
    std::string table;
    std::map<std::string, std::string> shared_keys;  // By the section that describes them.
    for (const OptionSpec& spec : specs) {
      const auto [row, is_new] = first_section.try_emplace(describe_option(spec), title);
      if (is_new) {
        table.append(row->first);
        continue;
      }
      std::string& keys = shared_keys[row->second];
      keys.append(keys.empty() ? "`" : ", `").append(spec.key).append("`");
    }
    text.append("\n## ").append(title).append("\n");
    if (!table.empty()) {
      text.append("\n| Key | Value | Default | At reload | Meaning |\n|---|---|---|---|---|\n");
      text.append(table);
    }
    for (const auto& [section, keys] : shared_keys)
      text.append("\nAs in \"").append(section).append("\": ").append(keys).append(".\n");
  }
};

template <class Section>
void dump_sections(std::string& out, std::string_view opening, const std::vector<Section>& sections,
                   const std::vector<OptionRow<Section>>& rows) {
  for (const Section& one : sections) {
    out.append("\n").append(opening).append(" ").append(one.name).append("\n");
    dump_options(out, one, rows);
  }
}

void append_foreign_table(std::string& page) {
  page.append("\n## Unsupported mosquitto options\n\n");
  page.append("For `plugin` lines, see [Plugins](from-mosquitto.md#plugins).\n\n");
  page.append(
      "| Keys | Effect | Reason and remedy |\n"
      "|---|---|---|\n");
  for (const auto& row : foreign_keys) {
    page.append("| `").append(row.keys).append("` | ");
    page.append(row.what.protective ? "start refused" : "ignored with a notice");
    if (!row.what.only_value.empty()) {
      page.append(", unless `").append(row.what.only_value).append("`");
    }
    page.append(" | ").append(row.what.remedy).append(" |\n");
  }
}

}  // namespace

// clang-format off
const std::vector<OptionRow<Config>>& global_options() {
  static const std::vector<OptionRow<Config>> rows = with_sink_grant_options(with_delivery_options(with_login_options(with_firmware_options(with_fleet_options(with_limit_options(with_access_options<Config>({
    option<&Config::profile>({.key = "profile", .type = word, .default_text = "server", .words = "server pi", .help = "Set of defaults for a kind of machine; see Profiles below. pi reduces SD card writes and memory use on a Raspberry Pi."}),
    option<&Config::per_listener_settings>({.key = "per_listener_settings", .type = boolean, .default_text = "false", .reloadable = true, .help = "Make allow_anonymous, password_file and acl_file apply per listener, each set below its 'listener' line. Must come before those options."}),
    option<&Config::allow_anonymous>({.key = "allow_anonymous", .type = boolean, .default_text = "false", .reloadable = true, .help = "Allow clients without a user name. If no listener is configured, the default is true and only local clients can connect."}),
    option<&Config::password_file>({.key = "password_file", .reloadable = true, .help = "File of user names and password hashes, in mosquitto_passwd format."}),
    option<&Config::acl_file>({.key = "acl_file", .reloadable = true, .help = "File of topic permissions, in mosquitto's ACL format. If not set, every client can read and write every topic."}),
    option<&Config::clientid_prefixes>({.key = "clientid_prefixes", .reloadable = true, .help = "Accept only clients whose id starts with this prefix."}),
    option<&Config::persistence_location>({.key = "persistence_location", .default_text = "./var", .help = "The data directory."}),
    option<&Config::durability>({.key = "durability", .type = word, .default_text = "synced", .words = "written synced", .help = "Durability of acknowledged data: synced survives power loss, written survives only a broker crash."}),
    option<&Config::commit_interval>({.key = "commit_interval", .type = duration, .default_text = "2ms", .max = 1000, .help = "How long writes are batched into one commit under load. An idle broker commits immediately."}),
    option<&Config::store_on_corrupt>({.key = "store_on_corrupt", .type = word, .default_text = "auto", .words = "refuse start_empty auto", .help = "Action when the store is corrupt: refuse to start, or move it aside under a dated name and start empty. With auto, only a member of a replicated cluster starts empty, and its peers refill it."}),
    option<&Config::store_verify_interval>({.key = "store_verify_interval", .type = duration, .default_text = "7d", .max = 366LL * 24 * 3600 * 1000, .help = "How often a background pass reads all stored data, to find damage early. It writes nothing. 0 turns it off."}),
    option<&Config::backup_directory>({.key = "backup_directory", .help = "Where a schedule puts backups with 'naru store backup --keep' or 'naru cluster backup --keep'. If set, the status warns when a backup is overdue. The broker starts no backup itself."}),
    option<&Config::backup_interval>({.key = "backup_interval", .type = duration, .default_text = "1d", .min = 1000, .max = 366LL * 24 * 3600 * 1000, .help = "How often that schedule runs. A backup is overdue when the newest is older than 1.5 times this."}),
    option<&Config::downtime_counts>({.key = "downtime_counts", .type = word, .default_text = "auto", .words = "auto always never", .help = "Whether downtime counts towards expiry. With auto it counts if the system clock is synchronised."}),
    option<&Config::write_buffer>({.key = "write_buffer", .type = bytes, .default_text = "0", .min = 0, .max = 16 * gib, .help = "Memory for writes not yet flushed to the store's tables. 0 uses a sixteenth of the free disk space, between 2 and 64 MB, and at most an eighth of memory_limit."}),
    option<&Config::stream_disk_percent>({.key = "stream_disk_percent", .type = integer, .default_text = "80", .min = 1, .max = 99, .unit = "percent", .help = "Disk usage above which new stream records are rejected. If none of these three options is set, a disk of more than 10 GiB can become fuller; see overload.md."}),
    option<&Config::session_disk_percent>({.key = "session_disk_percent", .type = integer, .default_text = "90", .min = 1, .max = 99, .unit = "percent", .help = "Disk usage above which new queued and retained messages are rejected."}),
    option<&Config::ledger_disk_percent>({.key = "ledger_disk_percent", .type = integer, .default_text = "95", .min = 1, .max = 99, .unit = "percent", .help = "Disk usage above which new commands are rejected."}),
    option<&Config::max_inflight_messages>({.key = "max_inflight_messages", .type = integer, .default_text = "0", .max = 65'535, .reloadable = true, .help = "Maximum QoS 1 and 2 messages in flight to one client. 0 uses the client's own limit, up to 32,767, but allows an MQTT 3.x client 20 QoS 2 messages, and a member of a shared subscription 64. mosquitto's default is 20."}),
    option<&Config::max_queued_messages>({.key = "max_queued_messages", .type = integer, .default_text = "0", .max = 1'000'000'000, .reloadable = true, .help = "Maximum messages queued for one client; 0 for no limit except disk space. mosquitto's default is 1000."}),
    option<&Config::max_queued_bytes>({.key = "max_queued_bytes", .type = bytes, .default_text = "0", .max = 1024 * gib, .reloadable = true, .help = "Maximum bytes queued for one client; 0 for no limit except disk space."}),
    option<&Config::queue_drop>({.key = "queue_drop", .type = word, .default_text = "newest", .words = "newest oldest", .reloadable = true, .help = "Which message is dropped, and counted, when max_queued_messages or max_queued_bytes is reached."}),
    option<&Config::max_delayed_messages>({.key = "max_delayed_messages", .type = integer, .default_text = "100000", .max = 1'000'000'000, .reloadable = true, .help = "Maximum pending delayed publishes ($delayed/SECONDS/TOPIC) per client; 0 for no limit except disk space. Further ones are rejected with 0x97 (Quota exceeded)."}),
    option<&Config::max_keepalive>({.key = "max_keepalive", .type = integer, .default_text = "0", .max = 65'535, .unit = "seconds", .reloadable = true, .help = "Maximum keep alive for MQTT 5 clients; 0 for no limit. MQTT 3.x clients keep the value they requested."}),
    option<&Config::max_topic_alias>({.key = "max_topic_alias", .type = integer, .default_text = "10", .max = 65'535, .help = "Maximum topic aliases that an MQTT 5 client can use; 0 disables them."}),
    option<&Config::max_topic_alias_broker>({.key = "max_topic_alias_broker", .type = integer, .default_text = "10", .max = 65'535, .help = "Maximum topic aliases that the broker uses towards a client that accepts them; 0 disables them."}),
    option<&Config::max_packet_size>({.key = "max_packet_size", .type = bytes, .default_text = "2M", .max = limits::packet_bytes, .help = "Maximum size of a packet from a client, at least 20 bytes; 0 for the MQTT maximum. If it is not set, a higher message_size_limit raises it."}),
    option<&Config::message_size_limit>({.key = "message_size_limit", .type = bytes, .default_text = "0", .max = limits::packet_bytes, .reloadable = true, .help = "Maximum payload size of a publish or will; 0 for no limit except max_packet_size. If max_packet_size is not set, this option raises it as far as needed, and a written 0 to the maximum."}),
    option<&Config::persistent_client_expiration>({.key = "persistent_client_expiration", .type = lifetime, .default_text = "0", .max = 100 * year_millis, .reloadable = true, .help = "Remove a persistent session after its client has been offline this long; 0 for never. Applies to existing sessions too, but not to bridges."}),
    option<&Config::retain_available>({.key = "retain_available", .type = boolean, .default_text = "true", .help = "Whether clients may publish retained messages."}),
    option<&Config::command_prefix>({.key = "command_prefix", .default_text = "vehicles", .help = "Topic prefix for commands: those for device D are published to PREFIX/D/commands/ID."}),
    option<&Config::response_information>({.key = "response_information", .help = "Response Information returned to MQTT 5 clients that request it, such as replies/%c, where %c is the client id. If not set, none is returned. acl_file must allow these topics."}),
    option<&Config::sys_interval>({.key = "sys_interval", .type = integer, .default_text = "10", .max = 65'535, .unit = "seconds", .help = "Interval between updates of the $SYS topics; 0 disables them."}),
    option<&Config::api_socket>({.key = "api_socket", .help = "Unix socket of the control API. Defaults to naru.sock in the data directory."}),
    option<&Config::pid_file>({.key = "pid_file", .help = "File that holds the process id, from when the listeners are open until narud exits."}),
    option<&Config::port_file>({.key = "port_file", .help = "File to which the listeners' ports are written once they are open."}),
    option<&Config::shards>({.key = "shards", .type = integer, .default_text = "0", .max = limits::shards, .unit = "threads", .help = "Threads that serve connections; 0 for one per processor."}),
    option<&Config::front_hop>({.key = "front_hop", .type = word, .default_text = "direct", .words = "direct encode", .is_for_tests = true, .help = "For tests: encode serialises messages between connections and lanes, as if they were on different nodes."}),
    option<&Config::log_dest>({.key = "log_dest", .default_text = "stderr", .reloadable = true, .repeats = true, .help = "Log destination: stderr, file PATH or none. stdout, syslog and topic are treated as stderr."}),
    option<&Config::connection_messages>({.key = "connection_messages", .type = boolean, .default_text = "false", .reloadable = true, .help = "Log a notice for each client that connects or disconnects. mosquitto's default is true."}),
    option<&Config::log_type>({.key = "log_type", .type = word, .default_text = "information", .words = "none error warning notice information debug subscribe unsubscribe websockets internal all", .reloadable = true, .repeats = true, .help = "Minimum severity to log. If given more than once, the most verbose value applies."}),
  })))))));
  return rows;
}

// clang-format on

bool is_config_name(std::string_view text) {
  return !text.empty() && text.size() <= 64 && is_alphanumeric_or(text, "_-.");
}

std::optional<std::uint16_t> parse_port(std::string_view word) {
  return parse_number<std::uint16_t>(word);
}

std::string fault_of_text(std::string_view key, std::string_view text) {
  if (key == "rule" || key == "stream" || key == "sink" || key == "source" || key == "cluster" ||
      key == "alert" || key == "trip" || key == "zone" || key == "mapping" ||
      key == "command_grant") {
    return is_config_name(text) ? "" : "this needs a name of letters, digits, '_', '-' and '.'";
  }
  if (key == "command_prefix") return fault_of_prefix(text);
  if (key == "dashboard_tile_url") return fault_of_tile_url(text);
  if (key == "log_dest") return fault_of_log_dest(text);
  if (key == "default_message_expiry") {
    const auto expiry = parse_default_expiry(text);
    return expiry ? "" : expiry.error().text;
  }
  if (key == "api_sink_host") {
    const auto grant = parse_host_grant(text);
    return grant ? "" : grant.error().text;
  }
  if (std::string fault = fault_of_listener_text(key, text); !fault.empty()) return fault;
  if (key.starts_with("cluster_")) return fault_of_cluster_text(key, text);
  return fault_of_bridge_text(key, text);
}

void set_data_directory(Config& config, const std::string& path) {
  config.persistence_location = path;
  if (config.places.by_key.contains("api_socket")) return;
  config.api_socket = path + (path.ends_with('/') ? "naru.sock" : "/naru.sock");
}

std::vector<ConfigFault> complete(Config& config) {
  std::vector<ConfigFault> faults;
  const auto add = [&](std::string at, std::string text) {
    faults.push_back({std::move(at), std::move(text)});
  };
  const auto add_all = [&](std::vector<ConfigFault> more) {
    std::ranges::move(more, std::back_inserter(faults));
  };
  set_profile_values(config);
  for (const auto& row : global_options()) {
    if (!row.spec.repeats || row.spec.default_text.empty() || !row.get(config).empty()) continue;
    row.set(config, *parse_option(row.spec, row.spec.default_text));
  }
  fit_packet_size(config);
  if (config.max_packet_size == 0) config.max_packet_size = limits::packet_bytes;
  if (config.max_packet_size < limits::packet_bytes_least) {
    add("max_packet_size", "max_packet_size must be 0 or at least 20 bytes");
  }
  if (!config.cluster.name.empty() && config.max_packet_size > limits::packet_bytes_of_nodes) {
    add("max_packet_size",
        "cluster nodes cannot forward packets of more than 4000000 bytes: set max_packet_size to "
        "that or less");
  }
  if (config.stream_disk_percent > config.session_disk_percent ||
      config.session_disk_percent > config.ledger_disk_percent) {
    add("stream_disk_percent",
        "stream_disk_percent, session_disk_percent and ledger_disk_percent must not decrease in "
        "that order");
  }
  set_data_directory(config, config.persistence_location);
  if (config.api_socket.size() > limits::unix_path_bytes) {
    add("api_socket", "the API socket " + config.api_socket +
                          " has a path of more than 107 bytes: set api_socket to a shorter one");
  }
  for (const ListenerConfig& one : config.listeners) {
    if (one.psk_hint.empty() || !access_of(config, one).psk_file.empty()) continue;
    faults.push_back(
        {"psk_hint", "psk_hint needs a psk_file", *find_place(one.places, "psk_hint")});
  }
  // A PROXY header has no fingerprint, so the registry could not revoke a certificate, or tell a
  // claim from a device. The broker cannot see which CAs the proxy accepts.
  for (const ListenerConfig& one : config.listeners) {
    if (!one.needs_proxy_certificate() || config.device_ca.empty()) continue;
    add("device_ca", "device_ca cannot check or revoke a certificate that the proxy of listener " +
                         name_of(one) +
                         " verifies: let the proxy pass TLS through, and set certfile, keyfile "
                         "and cafile in that listener");
  }
  add_all(faults_of_access(config));
  add_all(faults_of_login(config));
  add_all(faults_of_firmware(config));
  add_all(faults_between(config.bridges));
  for (std::string& fault : faults_of_sink_secrets(config))
    add("api_sink_secret", std::move(fault));
  for (std::string& fault : faults_of_default_expiries(config.default_message_expiry))
    add("default_message_expiry", std::move(fault));
  if (!config.rules.empty() || !config.sources.empty()) add_dead_letters(config.streams);
  add_builtin_streams(config);
  if (config.rules.size() > limits::rules) add("", "there are too many rules");
  if (config.streams.size() > limits::streams) add("", "there are too many streams");
  add_all(faults_between(config.rules, config.streams));
  add_all(faults_of_alerting(config));
  add_all(faults_of_commands(config));
  Config readable = config;  // The API's definitions have a say in the final names.
  add_alert_streams(readable);
  add_all(faults_between(config.sinks, readable.streams));
  add_all(faults_between(config.sinks, config.rules));
  return faults;
}

std::string dump(const Config& config) {
  std::string out;
  std::vector<OptionRow<Config>> rows = global_options();
  const bool own = config.per_listener_settings;
  if (own) {
    std::erase_if(rows, [](const auto& row) { return find_option(own_options(), row.spec.key); });
  }
  dump_options(out, config, rows);
  for (const auto& one : config.listeners) {
    out.append("\nlistener ").append(name_of(one)).append("\n");
    dump_options(out, one, listener_options());
    if (own) dump_options(out, one, own_options());
  }
  if (!config.cluster.name.empty()) {
    out.append("\ncluster ").append(config.cluster.name).append("\n");
    dump_options(out, config.cluster, cluster_options());
  }
  if (!config.backup.name.empty()) dump_sections(out, "backup", {config.backup}, backup_options());
  dump_sections(out, "stream", config.streams, stream_options());
  dump_sections(out, "connection", config.bridges, bridge_options());
  dump_sections(out, "rule", config.rules, rule_options());
  dump_sections(out, "zone", config.zones, zone_options());
  dump_sections(out, "alert", config.alerts, alert_options());
  dump_sections(out, "trip", config.trips, trip_options());
  dump_sections(out, "command_grant", config.command_grants, command_grant_options());
  dump_sections(out, "mapping", config.mappings, mapping_options());
  for (const auto& one : config.sinks) {
    out.append("\nsink ").append(kind_of(one).name).append(" ").append(one.name).append("\n");
    dump_options(out, one, kind_of(one).options);
  }
  dump_sections(out, "source kafka", config.sources, source_options());
  return out;
}

std::string reference_page() {
  ReferencePage page;
  page.text =
      "# Configuration\n\n"
      "Start the broker with `narud -c FILE`. The file uses mosquitto.conf syntax: one `key value` "
      "per line, and `#` at the start of a line for a comment. It can be UTF-8, or UTF-16 with a "
      "byte order mark, with any "
      "line endings.\n\n"
      "`listener`, `stream`, `rule`, `alert`, `trip`, `zone`, `command_grant`, `mapping`, `sink`, "
      "`source`, `connection`, `cluster` and `backup` each start a "
      "section, which ends at the next one. A key that does not belong to the current section is "
      "global. As in mosquitto, the key of a listener or a bridge that stands in the other kind of "
      "section applies to the last one above it. `include_dir DIRECTORY` reads the directory's "
      "`*.conf` files in case-insensitive "
      "order of their names.\n\n"
      "- `naru config check FILE` reports every error.\n"
      "- `naru config dump FILE` prints the effective values, including defaults.\n"
      "- `naru config reload` applies the options marked \"At reload\" to the running broker. "
      "Other options need a restart.\n\n"
      "A size is a number of bytes such as 64k, 2M or 1G. A duration is written as 500ms, 10s, 5m, "
      "48h or 7d, and a boolean as true or false. An option without a default is not set.\n\n"
      "This page is generated by `naru config reference`.\n";
  page.append_table("Global", global_options());
  page.text.append(profile_reference());
  page.append_table("listener PORT [ADDRESS]", listener_options());
  page.append_table("listener PORT [ADDRESS], under per_listener_settings", own_options());
  page.append_table("stream NAME", stream_options(), true);
  page.append_table("rule NAME", rule_options(), true);
  page.append_table("alert NAME", alert_options(), true);
  page.append_table("trip NAME", trip_options(), true);
  page.append_table("zone NAME", zone_options(), true);
  page.append_table("command_grant NAME", command_grant_options(), true);
  page.append_table("mapping NAME", mapping_options(), true);
  for (const SinkKindRow& kind : sink_kinds()) {
    page.append_table("sink " + std::string{kind.name} + " NAME", kind.options, true);
  }
  page.append_table("source kafka NAME", source_options());
  page.append_table("connection NAME", bridge_options());
  page.append_table("cluster NAME", cluster_options());
  page.append_table("backup DESTINATION", backup_options());
  append_foreign_table(page.text);
  return page.text;
}

std::optional<ForeignKey> find_foreign_key(std::string_view key) {
  for (const auto& row : foreign_keys) {
    for (std::string_view keys = row.keys; !keys.empty();) {
      if (take_word(keys) == key) return row.what;
    }
  }
  return std::nullopt;
}

bool is_accepted(const ForeignKey& foreign, std::string_view value) {
  const std::string_view only = foreign.only_value;
  std::string bare{value};
  std::erase(bare, ' ');
  const std::string_view all = trim(value);
  const std::string_view word = all.substr(0, all.find(' '));
  const bool alias = (only == "true" && word == "1") || (only == "false" && word == "0");
  return !only.empty() && (word == only || bare == only || alias);
}

std::string fate_of(const ForeignKey& foreign) {
  const std::string remedy = ": " + std::string{foreign.remedy};
  if (!foreign.protective) return " is ignored" + remedy;
  if (foreign.only_value.empty()) return " is not supported" + remedy;
  return " is supported only with the value '" + std::string{foreign.only_value} + "'" + remedy;
}

std::string home_of_key(std::string_view key) {
  if (find_option(bridge_options(), key) != nullptr) return "connection NAME";
  if (find_option(stream_options(), key) != nullptr) return "stream NAME";
  if (find_option(rule_options(), key) != nullptr) return "rule NAME";
  if (find_option(cluster_options(), key) != nullptr) return "cluster NAME";
  if (find_option(listener_options(), key) != nullptr) return "listener PORT";
  for (const SinkKindRow& kind : sink_kinds()) {
    if (find_option(kind.options, key) != nullptr)
      return "sink " + std::string{kind.name} + " NAME";
  }
  if (find_option(alert_options(), key) != nullptr) return "alert NAME";
  if (find_option(trip_options(), key) != nullptr) return "trip NAME";
  if (find_option(zone_options(), key) != nullptr) return "zone NAME";
  if (find_option(source_options(), key) != nullptr) return "source kafka NAME";
  if (find_option(mapping_options(), key) != nullptr) return "mapping NAME";
  if (find_option(backup_options(), key) != nullptr) return "backup DESTINATION";
  return find_option(command_grant_options(), key) != nullptr ? "command_grant NAME" : "";
}

std::vector<std::string_view> known_keys() {
  // Opened by the reader of files itself, not by a row.
  std::vector<std::string_view> keys = {"listener",     "connection",    "rule",    "stream",
                                        "sink",         "source",        "cluster", "port",
                                        "bind_address", "include_dir",   "plugin",  "plugin_load",
                                        "plugin_use",   "global_plugin", "alert",   "trip",
                                        "zone",         "command_grant", "mapping", "backup"};
  for (const auto& row : global_options()) keys.push_back(row.spec.key);
  for (const auto& row : listener_options()) keys.push_back(row.spec.key);
  for (const auto& row : rule_options()) keys.push_back(row.spec.key);
  for (const auto& row : stream_options()) keys.push_back(row.spec.key);
  for (const auto& row : bridge_options()) keys.push_back(row.spec.key);
  for (const SinkKindRow& kind : sink_kinds()) {
    for (const auto& row : kind.options) keys.push_back(row.spec.key);
  }
  for (const auto& row : source_options()) keys.push_back(row.spec.key);
  for (const auto& row : cluster_options()) keys.push_back(row.spec.key);
  for (const auto& row : backup_options()) keys.push_back(row.spec.key);
  for (const auto& row : alert_options()) keys.push_back(row.spec.key);
  for (const auto& row : trip_options()) keys.push_back(row.spec.key);
  for (const auto& row : zone_options()) keys.push_back(row.spec.key);
  for (const auto& row : command_grant_options()) keys.push_back(row.spec.key);
  for (const auto& row : mapping_options()) keys.push_back(row.spec.key);
  for (const auto& row : foreign_keys) {
    for (std::string_view rest = row.keys; !rest.empty();) keys.push_back(take_word(rest));
  }
  return keys;
}

}  // namespace naru::broker
