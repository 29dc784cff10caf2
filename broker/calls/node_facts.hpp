// broker/calls/node_facts.hpp
//
// What the node as a whole tells of itself, of its store, and of what it was told to do.
//
// Sans-IO values. Made by the node for one request each.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/calls/node_usage.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/sink/sink_facts.hpp"
#include "broker/sink/source_facts.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/metrics.hpp"
#include "storage/tables/switch_rows.hpp"

namespace naru::broker {

// What GET /v1/status says of the node and no shard knows.
struct NodeFacts {
  struct Listener {
    std::string address;
    std::uint16_t port = 0;
    BytesView http_protocol{};  // A constant, which is empty for a listener of MQTT.
  };
  struct Stream {
    Bytes name;
    std::uint64_t retention_s = 0;      // 0: records are kept for ever.
    std::uint64_t retention_bytes = 0;  // 0: however many they are.
    bool wait_for_sinks = true, follow_disk = false;
  };
  struct Commits {
    std::uint64_t commits = 0;
    std::uint64_t units = 0;
    std::uint64_t bytes = 0;
    std::uint64_t failed = 0;  // Units.
    TimeHistogram times;       // Of commits: writing and syncing.
    TimeHistogram waits;       // From the oldest unit's arrival to the end of its commit.
    std::string stall{};       // A sentence while a commit is overdue; otherwise empty.
  };

  struct Bridge {
    std::string name;
    std::string address;
    Bytes client_id;  // Here.
    bool connected = false;
    std::string state;
    std::uint64_t sent = 0, received = 0, dropped = 0, repeated = 0;  // Publishes.
    bool removed = false;  // From the configuration; its session was left behind.
  };
  struct Expiry {
    std::string used_by;  // Such as "listener 8883".
    std::string option;   // Names the file.
    WallMillis at = 0;    // Of the first certificate or CRL in the file that expires.
  };

  std::string id;
  std::string version;
  std::uint64_t uptime_s = 0;
  StoreMillis store_time = 0;
  std::vector<std::string> problems;  // One sentence each; the node is green when there is none.
  std::vector<std::string> own_problems;  // Those that the other members cannot see by themselves.
  std::vector<std::string> certificate_warnings;
  std::vector<Listener> listeners;
  std::vector<Stream> streams;  // As configured, in that order.
  std::vector<storage::RuleSwitch> rule_switches;
  std::vector<Bridge> bridges;
  std::vector<Expiry> expiries;
  std::vector<SinkFacts> sinks;
  std::vector<SourceFacts> sources;
  Commits commits;
  std::uint64_t subscriptions = 0;  // Of sessions and connections, not of rules.
  unsigned disk_percent = 0;        // How full the disk of the data directory is.
  DiskRoom room;
  std::uint64_t sessions_ended_for_space = 0;
  std::uint64_t memory_used = 0, memory_limit = 0;  // In bytes.
  bool memory_is_high = false;                      // New work is refused for it.
  std::optional<NodeUsage> usage;
  bool is_backup_overdue = false;
  Bytes command_prefix = "vehicles";
};

// What the store holds, as it tells; GET /v1/store.
struct StoreFacts {
  struct Part {
    std::string name;
    std::uint64_t rows = 0;   // About; what was overwritten may count twice.
    std::uint64_t bytes = 0;  // In files and in memory.
  };

  std::string directory;
  std::uint32_t format = 0;
  std::uint32_t incarnation = 0;  // How often the node has started.
  std::vector<Part> families;
  std::uint64_t log_bytes = 0;
  std::uint64_t buffer_bytes = 0;    // Not in files yet.
  std::uint64_t free_bytes = 0;      // Of its file system.
  std::uint64_t write_rate_max = 0;  // Bytes a second, while the store slows its writer; else 0.
  bool writes_stopped = false;
  std::optional<Seconds> full_in;   // Set while the disk fills; see DiskForecast.
  std::uint64_t journal_first = 0;  // 0: the journal is empty.
  std::uint64_t journal_next = 0;
};

// A copy of the store that was taken; POST /v1/store/backup.
struct BackupTold {
  std::string directory;
  WallMillis taken_at = 0;
  std::uint64_t files = 0;
  std::uint64_t bytes = 0;
  std::vector<std::string> deleted{};  // Older backups, if there was a number to keep.
};

// What a reload of the configuration came to.
struct ReloadOutcome {
  bool done = false;                  // Else everything is as it was.
  std::vector<std::string> problems;  // "FILE:LINE: error: ..." each; where done: notices.
};

}  // namespace naru::broker
