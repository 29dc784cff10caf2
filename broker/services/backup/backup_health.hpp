// broker/services/backup/backup_health.hpp
//
// BackupHealth is what a node's status says about backups, decisions and their replay. A value. The
// other members show the writer's warnings like those of any member.
#pragma once

#include <string>
#include <vector>

#include "storage/base/clock.hpp"

namespace naru::broker {

struct BackupHealth {
  std::vector<std::string> warnings;
  std::string problem;      // Set while the erasures after a restore are not repeated yet.
  bool is_overdue = false;  // Also set while the last attempt has failed.
};

// The extra half of the interval lets a timer be late, and a backup take its time.
inline bool is_backup_overdue(WallMillis newest, Millis interval, WallMillis now) {
  return now > newest + static_cast<WallMillis>(interval.count()) * 3 / 2;
}

}  // namespace naru::broker
