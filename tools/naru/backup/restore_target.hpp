// tools/naru/backup/restore_target.hpp
//
// RestoreTarget is a data directory without data, on which narud may be running. A restore fills
// work_directory(), and narud or finish() moves the result into place. See
// broker/app/store/restored_data.hpp.
//
// Does blocking IO. Lives on the one thread of naru.
#pragma once

#include <filesystem>
#include <optional>

#include <sys/stat.h>

#include "tools/naru/cluster/local_node.hpp"

namespace naru::tools {

class RestoreTarget {
 public:
  explicit RestoreTarget(std::filesystem::path data) : data_(std::move(data)) {}
  RestoreTarget(const RestoreTarget&) = delete;
  RestoreTarget& operator=(const RestoreTarget&) = delete;
  ~RestoreTarget();  // Deletes the work directory.

  // Creates the directory if it is missing, and refuses one that has data. If no narud runs there,
  // none can start until this is destroyed.
  Result<void> open(const std::string& socket, const std::string& config_file);
  std::filesystem::path work_directory() const { return data_ / "restored.partial"; }
  gid_t group() const { return node_ ? node_->group() : status_.st_gid; }
  bool is_running() const { return node_.has_value(); }

  // Gives `restored`, a data directory in the work directory, to the owner of the real one. From
  // then on, narud starts with that data.
  Result<void> finish(const std::filesystem::path& restored);
  // Waits until the node serves the restored data. REQUIRES: is_running().
  Result<void> restart();

 private:
  Result<bool> has_data();

  const std::filesystem::path data_;
  int directory_ = -1;  // Locked, unless narud runs.
  struct stat status_{};
  std::optional<LocalNode> node_;
  bool has_work_directory_ = false;
};

}  // namespace naru::tools
