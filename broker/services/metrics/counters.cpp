#include "broker/services/metrics/counters.hpp"

#include <array>

namespace naru::broker {

namespace {

constexpr std::string_view prefix = "naru_";
constexpr std::string_view suffix = "_total";
using enum MetricKind;
using C = ShardCounters;

constexpr std::string_view dropped =
    "Messages dropped, by cause. queue_full: a configured queue limit was reached. expired: the "
    "message expired before delivery. too_large: it exceeded the client's Maximum Packet Size. "
    "unfit: no member of a shared subscription could accept it. slow: QoS 0 to a client that is "
    "not reading. node_slow: QoS 0 to a node that cannot keep up. lost: it was no longer in the "
    "journal. group_ended: the last member of a shared subscription left, or the session of the "
    "member holding a QoS 2 message ended. node_removed: its subscription was lost with a node "
    "that was removed. node_unreachable: a clean session missed it while this node was "
    "unreachable, and was disconnected.";

constexpr std::string_view turned_away_metric = "naru_turned_away_total";
constexpr std::string_view turned_away =
    "Connections rejected by a limit. full: max_connections or global_max_connections. "
    "address_full: max_connections_per_address. rate: max_connection_rate. address_rate: "
    "max_connection_rate_per_address. memory: memory_limit. late: connect_timeout.";

constexpr std::string_view beyond_metric = "naru_beyond_limit_total";
constexpr std::string_view beyond =
    "Client requests rejected by a limit: filters deeper than max_filter_levels, subscriptions "
    "beyond max_client_subscriptions, disconnects by on_client_rate, and QoS 2 publishes beyond 16 "
    "MB awaiting PUBREL.";

constexpr std::string_view ignored_reports_metric = "naru_ignored_reports_total";
constexpr std::string_view ignored_reports =
    "Reports that changed no device state. too_old: the state had the same or newer values. "
    "no_values: the report was empty. not_object: the payload was not a JSON object. "
    "erased: the report had samples of an erased range, which were dropped; it counts once for "
    "each rule, also for one that writes to a stream.";

// clang-format off
constexpr auto counter_table = std::to_array<MetricRow<ShardCounters>>({
  {&C::publishes_in,       "naru_publishes_in_total",       counter, "Publishes received from clients."},
  {&C::deliveries_out,     "naru_deliveries_out_total",     counter, "Messages sent to clients, including retransmissions."},
  {&C::bytes_in,           "naru_bytes_in_total",           counter, "MQTT bytes received."},
  {&C::bytes_out,          "naru_bytes_out_total",          counter, "Bytes of the PUBLISH packets written to connections."},
  {&C::packets_in,         "naru_packets_in_total",         counter, "MQTT packets received."},
  {&C::control_packets_out, "naru_control_packets_out_total", counter, "MQTT packets sent, other than PUBLISH."},
  {&C::payload_bytes_in,   "naru_payload_bytes_in_total",   counter, "Payload bytes of the publishes received from clients."},
  {&C::payload_bytes_out,  "naru_payload_bytes_out_total",  counter, "Payload bytes of the messages sent to clients."},
  {&C::sockets,            "naru_sockets_total",            counter, "Network connections opened to the MQTT listeners."},
  {&C::socket_bytes_out,   "naru_socket_bytes_out_total",   counter, "Bytes of all MQTT packets sent, without TLS and WebSocket framing."},
  {&C::expired_sessions,   "naru_expired_sessions_total",   counter, "Persistent sessions removed because they expired."},
  {&C::unreadable_replies, "naru_unreadable_replies_total", counter, "Replies to commands that were not JSON or had no valid state."},
  {&C::refused_results,    "naru_refused_results_total",    counter, "Replies to commands that were refused because the result exceeded a share of memory_limit."},
  {&C::unmerged_reports,   "naru_unmerged_reports_total",   counter, "Reports that were not merged into an existing device state. Its values are then unfit for guards."},
  {&C::future_reports,     "naru_future_reports_total",     counter, "Reports whose time was more than 10 seconds in the future. Their values are unfit for guards."},
  {&C::late_reports, ignored_reports_metric, counter, ignored_reports, {"reason", "too_old"}},
  {&C::empty_reports, ignored_reports_metric, counter, ignored_reports, {"reason", "no_values"}},
  {&C::non_object_reports, ignored_reports_metric, counter, ignored_reports, {"reason", "not_object"}},
  {&C::erased_reports, ignored_reports_metric, counter, ignored_reports, {"reason", "erased"}},
  {&C::connects,           "naru_connects_total",           counter, "Connections that were accepted with CONNACK."},
  {&C::failed_handshakes,  "naru_failed_handshakes_total",  counter, "Failed TLS, WebSocket or PROXY protocol handshakes."},
  {&C::refused_connects,   "naru_refused_connects_total",   counter, "Rejected CONNECT packets."},
  {&C::turned_away_full, turned_away_metric, counter, turned_away, {"limit", "full"}},
  {&C::turned_away_address_full, turned_away_metric, counter, turned_away, {"limit", "address_full"}},
  {&C::turned_away_rate, turned_away_metric, counter, turned_away, {"limit", "rate"}},
  {&C::turned_away_address_rate, turned_away_metric, counter, turned_away, {"limit", "address_rate"}},
  {&C::turned_away_memory, turned_away_metric, counter, turned_away, {"limit", "memory"}},
  {&C::turned_away_late, turned_away_metric, counter, turned_away, {"limit", "late"}},
  {&C::beyond_filter_levels, beyond_metric, counter, beyond, {"limit", "filter_levels"}},
  {&C::beyond_subscriptions, beyond_metric, counter, beyond, {"limit", "subscriptions"}},
  {&C::beyond_rate, beyond_metric, counter, beyond, {"limit", "rate"}},
  {&C::beyond_unreleased, beyond_metric, counter, beyond, {"limit", "unreleased"}},
  {&C::throttled,          "naru_throttled_total",          counter, "Times reading from a client was paused by max_client_publish_rate or max_client_byte_rate."},
  {&C::disconnects,        "naru_disconnects_total",        counter, "Accepted connections that have ended."},
  {&C::takeovers,          "naru_takeovers_total",          counter, "Connections taken over by a newer one with the same client id."},
  {&C::dropped_queue_full, dropped_metric, counter, dropped, {"cause", "queue_full"}},
  {&C::dropped_expired, dropped_metric, counter, dropped, {"cause", "expired"}},
  {&C::dropped_too_large, dropped_metric, counter, dropped, {"cause", "too_large"}},
  {&C::dropped_unfit, dropped_metric, counter, dropped, {"cause", "unfit"}},
  {&C::dropped_slow, dropped_metric, counter, dropped, {"cause", "slow"}},
  {&C::dropped_lost, dropped_metric, counter, dropped, {"cause", "lost"}},
  {&C::dropped_group_ended, dropped_metric, counter, dropped, {"cause", "group_ended"}},
  {&C::dropped_node_slow, dropped_metric, counter, dropped, {"cause", "node_slow"}},
  {&C::dropped_node_removed, dropped_metric, counter, dropped, {"cause", "node_removed"}},
  {&C::dropped_node_unreachable, dropped_metric, counter, dropped, {"cause", "node_unreachable"}},
  {&C::wrong_identity,     "naru_wrong_identity_total",     counter, "Attempts to connect to a session that belongs to another identity."},
  {&C::denied_connects,    "naru_denied_connects_total",    counter, "CONNECT packets rejected because of the user name, password or client id."},
  {&C::banned_connects,    "naru_banned_connects_total",    counter, "CONNECT packets rejected because of a ban."},
  {&C::failed_access_calls, "naru_failed_access_calls_total", counter, "Requests to auth_http_url or acl_http_url without a valid response; each is treated as a denial."},
  {&C::denied_publishes,   "naru_denied_publishes_total",   counter, "Publishes and wills rejected: not authorized, payload above message_size_limit, QoS above max_qos, retained while retain_available is false, or an invalid $delayed topic."},
  {&C::denied_subscribes,  "naru_denied_subscribes_total",  counter, "Topic filters in SUBSCRIBE packets that were not authorized."},
  {&C::denied_deliveries,  "naru_denied_deliveries_total",  counter, "Messages not delivered because the client is not authorized to read the topic."},
  {&C::no_match,           "naru_no_match_total",           counter, "Publishes with no matching subscriber."},
  {&C::misdirected,        "naru_misdirected_total",        counter, "Peer messages discarded because they concern a lane that this node does not lead."},
  {&C::spooled,            "naru_spooled_total",            counter, "Publishes spooled for an unreachable node, counted once per node."},
  {&C::refused_spool,      "naru_spool_refused_total",      counter, "Publishes rejected because cluster_spool or the disk was full."},
  {&C::repeated,           "naru_repeated_total",           counter, "Duplicate internal operations that were detected and skipped."},
  {&C::failed_commits,     "naru_failed_commits_total",     counter, "Commit units that the store could not commit."},
  {&C::dead_letters,       "naru_dead_letters_total",       counter, "Records in the dead-letter stream."},
  {&C::delayed_published,  "naru_delayed_published_total",  counter, "Delayed publishes ($delayed/SECONDS/TOPIC) that became due and were published."},
  {&C::refused_delayed,    "naru_refused_delayed_total",    counter, "Delayed publishes rejected because their client had reached max_delayed_messages."},
  {&C::wills,              "naru_wills_total",              counter, "Wills published."},
  {&C::commands,           "naru_commands_total",           counter, "Commands submitted."},
  {&C::stream_records,     "naru_stream_records_total",     counter, "Records appended to streams."},
  {&C::protocol_errors,    "naru_protocol_errors_total",    counter, "Packets that violated the MQTT protocol."},
  {&C::held_clients,       "naru_held_clients_total",       counter, "Times an MQTT 3.x client was paused by a full disk or max_delayed_messages; 3.x has no reason code for either."},
  {&C::refused_disk_full,  "naru_refused_disk_full_total",  counter, "Requests rejected because the disk is too full or memory_limit is reached."},
});
// clang-format on

static_assert(counter_table.size() * sizeof(std::uint64_t) == sizeof(ShardCounters),
              "each counter has its row");

}  // namespace

std::span<const MetricRow<ShardCounters>> counter_rows() { return counter_table; }

std::uint64_t dropped_messages(const ShardCounters& counters) {
  std::uint64_t sum = 0;
  for (const auto& row : counter_table) {
    if (row.name == dropped_metric) sum += counters.*row.member;
  }
  return sum;
}

Bytes short_name(const MetricRow<ShardCounters>& row) {
  BytesView name = row.name;
  name.remove_prefix(prefix.size());
  name.remove_suffix(suffix.size());
  Bytes full{name};
  if (!row.label.name.empty()) full.append("_").append(row.label.value);
  return full;
}

}  // namespace naru::broker
