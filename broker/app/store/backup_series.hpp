// broker/app/store/backup_series.hpp
//
// A BackupSeries is the backups of one node or one cluster that were taken with a number to keep,
// side by side in one directory. A backup belongs to it only if it has a marker file with the names
// of the series and of its own directory. So a backup that somebody has taken by hand, renamed or
// copied is never deleted, nor one that is incomplete.
//
// File IO. Used on the backup thread.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

class BackupSeries {
 public:
  struct Member {
    std::filesystem::path path;
    WallMillis taken_at = 0;
  };

  static BackupSeries of_node(const std::string& directory, const std::string& node_id);
  static BackupSeries of_cluster(const std::string& directory, const std::string& cluster_name);

  // Returns the directory for a backup that begins now.
  std::filesystem::path next_path(WallMillis now) const;
  Result<std::vector<Member>> list() const;  // The newest first.
  // Adds a complete backup, and deletes the oldest others until `keep` are left. Returns the paths
  // that it has deleted.
  Result<std::vector<std::string>> add(const Member& taken, std::size_t keep) const;

 private:
  BackupSeries(std::filesystem::path directory, std::string name)
      : directory_(std::move(directory)), name_(std::move(name)) {}

  std::filesystem::path directory_;
  std::string name_;
};

}  // namespace naru::broker
