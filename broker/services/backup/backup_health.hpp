// broker/services/backup/backup_health.hpp
//
// BackupHealth is what a node's status says about the section `backup`. A value. Only the writer
// has anything to say; the other members show its warnings like those of any member.
#pragma once

#include <string>
#include <vector>

#include "storage/base/clock.hpp"

namespace naru::broker {

struct BackupHealth {
  std::vector<std::string> warnings;
  bool is_overdue = false;  // Also set while the last attempt has failed.
};

// The extra half of the interval lets a timer be late, and a backup take its time.
inline bool is_backup_overdue(WallMillis newest, Millis interval, WallMillis now) {
  return now > newest + static_cast<WallMillis>(interval.count()) * 3 / 2;
}

}  // namespace naru::broker
