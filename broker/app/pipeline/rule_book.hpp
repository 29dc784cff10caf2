// broker/app/pipeline/rule_book.hpp
//
// RuleBook has the rules and streams in force, which rules an operator has disabled, and the tables
// that rules look things up in. A table's file is read with its rule and whenever it has changed; a
// new one that is wrong is refused with a line in the log, and the old table stays.
//
// A changed rule takes a new place. Every shard learns of it before its routes replace the old
// ones, so each message goes through exactly one of the two.
//
// Edge: reads the disk. Any thread, but one change at a time. The lock is not held while a shard
// waits. Owned by Node. Bounded by: the configuration, and table_bytes_max a file.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/config.hpp"
#include "broker/mqtt/routing/route_table.hpp"
#include "broker/rules/rule_snapshot.hpp"
#include "broker/shard/retention/stream_retention.hpp"
#include "storage/tables/switch_rows.hpp"

namespace naru::broker {

// The error begins with the path.
Result<LookupTableRef> read_table(const RuleConfig& rule);

class RuleBook {
 public:
  struct Entry {
    RuleConfig config;  // Without a name in a free place.
    Rule rule;
    std::filesystem::file_time_type table_written{};
    LookupTableRef table;
  };
  struct Change {
    std::vector<Entry> added;
    std::vector<std::size_t> removed;  // Places.
    std::vector<StreamConfig> streams;
    std::multimap<std::string, std::string> sinks{};  // Their names, by stream.
  };
  // Returns when every shard uses the snapshot.
  using Distribute = std::function<void(const RuleSnapshot&)>;

  // Compiles the rules that differ from those in force, and changes nothing.
  Result<Change> prepare(const Config& config) const;
  void apply(Change change, RouteTable& routes, const Distribute& distribute);

  RuleSnapshot snapshot() const;
  // Returns the streams that have a retention: the defined ones, and those of set_left_streams().
  std::vector<StreamConfig> streams() const;
  // Returns the same streams, with their sinks.
  std::vector<StreamRetention> retentions() const;
  bool defines_stream(const std::string& name) const;
  // See LeftEventStreams. A definition of the same name replaces such a stream.
  void set_left_streams(std::vector<StreamConfig> streams);
  std::size_t filters() const;
  bool refresh();  // True: a table has changed.

  // Whether publishes wait for the rules that were defined through the API.
  enum class Wait : std::uint8_t { none, briefly, until_loaded };
  void set_wait(Wait wait);
  // Returns true if a wait of at most this kind has ended.
  bool end_wait(Wait longest);

  using Switches = std::vector<storage::RuleSwitch>;  // Also of rules that are not there now.
  void use(Switches switches);
  Switches switches() const;
  // Returns the switches with `wanted` among them, for use(), and changes nothing. A changed_at of
  // 0 becomes now, and later than the last change in any case. Returns nothing if the last change
  // is not older, and sets `wanted` to that change.
  std::optional<Switches> prepare_switch(storage::RuleSwitch& wanted, WallMillis now) const;

 private:
  static bool refresh(Entry& entry);
  void drop_redefined_streams();  // REQUIRES: mutex_ is held.
  void collect_rules();           // REQUIRES: mutex_ is held.

  mutable std::mutex mutex_;
  std::vector<Entry> entries_;  // By place.
  std::shared_ptr<const RuleSet> rules_ = std::make_shared<RuleSet>();
  std::vector<StreamConfig> streams_, left_streams_;
  std::multimap<std::string, std::string> sinks_;
  Switches switches_;
  Wait wait_ = Wait::none;
  mutable std::uint64_t snapshots_ = 0;
};

}  // namespace naru::broker
