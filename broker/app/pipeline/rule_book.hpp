// broker/app/pipeline/rule_book.hpp
//
// RuleBook has the rules in force, which of them an operator has disabled, and the tables they look
// things up in. A table's file is read at the start and whenever it has changed; a new one that is
// wrong is refused with a line in the log, and the old table stays.
//
// Edge: reads the disk. Rules never change once they are loaded; all else has a lock, which is not
// held while a shard waits. Any thread.
// Owned by Node. Bounded by: the configuration, and table_bytes_max a file.
#pragma once

#include <filesystem>
#include <mutex>
#include <string>
#include <vector>

#include "broker/config/config.hpp"
#include "broker/routing/route_table.hpp"
#include "broker/rules/rule.hpp"
#include "storage/tables/switch_rows.hpp"

namespace naru::broker {

// The error begins with the path.
Result<LookupTableRef> read_table(const std::string& path);

class RuleBook {
 public:
  Result<void> load(const Config& config, RouteTable& routes);  // Once.
  const RuleSet& rules() const { return rules_; }
  std::vector<LookupTableRef> tables() const;  // By rule; empty where it has none.
  bool refresh();                              // True: a table has changed.

  using Switches = std::vector<storage::RuleSwitch>;  // Also of rules that are not there now.
  void use(Switches switches);
  Switches switches() const;
  // changed_at 0: now, and later than the last change in any case. False: that one is newer.
  bool turn(storage::RuleSwitch& wanted, WallMillis now);
  std::vector<bool> disabled() const;  // By rule.

 private:
  struct File {
    std::string path;
    std::filesystem::file_time_type written{};
    LookupTableRef table;
  };
  static bool refresh(File& file, const Rule& rule);

  RuleSet rules_;
  mutable std::mutex mutex_;
  std::vector<File> files_;  // By rule.
  Switches switches_;
};

}  // namespace naru::broker
