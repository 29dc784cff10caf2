// broker/app/watch/backup_watch.cpp
#include "broker/app/watch/backup_watch.hpp"

#include <algorithm>

#include <boost/asio/post.hpp>

#include "broker/app/store/backup_series.hpp"
#include "broker/app/store/node_id_text.hpp"
#include "broker/services/backup/backup_health.hpp"
#include "broker/text/format_utc.hpp"

namespace naru::broker {

void BackupWatch::request_scan(WallMillis now) {
  if (config_.backup_directory.empty() || is_scan_pending_.exchange(true)) return;
  boost::asio::post(*threads_.copier, [this, now] {
    scan(now);
    is_scan_pending_ = false;
  });
}

void BackupWatch::scan(WallMillis now) {
  const std::string& directory = config_.backup_directory;
  if (directory.empty()) return;
  // A backup that a wrong clock has dated in the future must not hide that none follows.
  const WallMillis latest = now + static_cast<WallMillis>(config_.backup_interval.count());
  Found found;
  for (const BackupSeries& series :
       {BackupSeries::of_node(directory, node_id_text(store_.node.node)),
        BackupSeries::of_cluster(directory, config_.cluster.name)}) {
    const auto members = series.list();
    if (!members) {
      found.fault = members.error().text;
      break;
    }
    for (const BackupSeries::Member& each : *members) {
      if (each.taken_at <= latest) found.newest = std::max(found.newest.value_or(0), each.taken_at);
    }
  }
  const std::lock_guard lock{mutex_};
  found_ = std::move(found);
}

std::string BackupWatch::warning(WallMillis now) const {
  const std::lock_guard lock{mutex_};
  if (!found_) return {};
  if (!found_->fault.empty()) return "backup_directory cannot be read: " + found_->fault;
  const std::string start = "a backup is overdue: " + config_.backup_directory;
  const std::string remedy =
      "; check the schedule, such as naru-backup.timer, and search the log for backup_failed";
  if (!found_->newest) return start + " has none that was taken with --keep" + remedy;
  if (!is_backup_overdue(*found_->newest, config_.backup_interval, now)) return {};
  return start + " has none since " + format_utc("%Y-%m-%dT%H:%M:%SZ", *found_->newest) + remedy;
}

}  // namespace naru::broker
