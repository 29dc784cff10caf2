// broker/session/context/shard_counters.hpp
//
// ShardCounters are what the cores of one shard count; each has its metric in
// broker/services/metrics/counters.cpp.
//
// Sans-IO values. Lives on the shard. Owned by ShardCore; copied for whoever asks.
#pragma once

#include <cstdint>

namespace naru::broker {

// Dropped messages, by cause.
struct DropCounters {
  std::uint64_t dropped_queue_full = 0, dropped_expired = 0, dropped_too_large = 0;
  std::uint64_t dropped_unfit = 0, dropped_slow = 0, dropped_lost = 0;
  std::uint64_t dropped_group_ended = 0, dropped_node_slow = 0;
  std::uint64_t dropped_node_removed = 0, dropped_node_unreachable = 0;
};

struct TrafficCounters {
  std::uint64_t packets_in = 0;
  std::uint64_t control_packets_out = 0;  // All but PUBLISH.
  std::uint64_t payload_bytes_in = 0, payload_bytes_out = 0;
  std::uint64_t sockets = 0, socket_bytes_out = 0;
};

struct SessionCounters {
  std::uint64_t expired_sessions = 0, unreadable_replies = 0;
  std::uint64_t unmerged_reports = 0, future_reports = 0, refused_results = 0;
  std::uint64_t late_reports = 0, empty_reports = 0, non_object_reports = 0, erased_reports = 0;
};

// Plain counters; summed over shards when somebody asks (storage/base/metrics.hpp).
struct ShardCounters : DropCounters, TrafficCounters, SessionCounters {
  std::uint64_t publishes_in = 0, deliveries_out = 0, bytes_in = 0, bytes_out = 0;
  std::uint64_t connects = 0, refused_connects = 0, disconnects = 0, takeovers = 0;
  std::uint64_t wrong_identity = 0;
  std::uint64_t denied_connects = 0, denied_publishes = 0, denied_subscribes = 0;
  std::uint64_t denied_deliveries = 0, banned_connects = 0;
  std::uint64_t no_match = 0, repeated = 0, misdirected = 0, failed_commits = 0, dead_letters = 0;
  std::uint64_t delayed_published = 0, refused_delayed = 0;
  std::uint64_t wills = 0, commands = 0, stream_records = 0, protocol_errors = 0;
  std::uint64_t refused_disk_full = 0, held_clients = 0;
  std::uint64_t failed_handshakes = 0, failed_access_calls = 0;
  std::uint64_t turned_away_full = 0, turned_away_address_full = 0, turned_away_rate = 0;
  std::uint64_t turned_away_address_rate = 0, turned_away_memory = 0, turned_away_late = 0;
  std::uint64_t beyond_filter_levels = 0, beyond_subscriptions = 0, beyond_rate = 0;
  std::uint64_t beyond_unreleased = 0;
  std::uint64_t throttled = 0;
  std::uint64_t spooled = 0, refused_spool = 0;
};

// What came of the messages whose topic a rule matches; what is in neither of the last two was
// left out by `where`.
struct RuleCounts {
  std::uint64_t matched = 0, taken = 0, dead_letters = 0;
  std::uint64_t passed_over = 0;  // Came while it was disabled; not among the matched.
  std::uint64_t skipped = 0;      // By a state rule, because they were no JSON object.
  std::uint64_t lookup_misses = 0, odd_fields = 0,
                unknown_fields = 0;  // Messages; see RuleFindings.
  std::uint64_t dead_again = 0;      // Of `dead_letters`, those that a redrive has repeated.
};

}  // namespace naru::broker
