// tools/naru/backup/restore_target.cpp
#include "tools/naru/backup/restore_target.hpp"

#include <cerrno>
#include <cstring>
#include <thread>

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "broker/app/cluster/cluster_file.hpp"
#include "broker/app/store/backup_files.hpp"
#include "broker/app/store/restored_data.hpp"
#include "storage/tables/lane_data.hpp"
#include "tools/naru/store/store_check.hpp"

namespace naru::tools {
namespace {

namespace fs = std::filesystem;

constexpr Millis restart_poll_interval{100};
constexpr Seconds restore_restart_patience{40};  // While the node answers, and is not ready.

Result<void> give_tree(const fs::path& root, const struct stat& owner) {
  std::error_code error;
  std::vector<fs::path> paths{root};
  for (const auto& entry : fs::recursive_directory_iterator{root, error})
    paths.push_back(entry.path());
  if (error) return broker::backup_files::fault(root, error.message());
  for (const fs::path& path : paths) {
    if (::lchown(path.c_str(), owner.st_uid, owner.st_gid) != 0)
      return broker::backup_files::fault(path, std::strerror(errno));
  }
  return {};
}

}  // namespace

RestoreTarget::~RestoreTarget() {
  std::error_code ignored;
  if (has_work_directory_) fs::remove_all(work_directory(), ignored);
  if (directory_ >= 0) ::close(directory_);
}

Result<bool> RestoreTarget::has_data() {
  std::error_code ignored;
  if (broker::knows_other_members(data_) || fs::exists(data_ / broker::restored_data_name, ignored))
    return true;
  if (node_) {
    const NodeState state = node_->probe();
    if (state.kind == NodeState::Kind::silent) return Error{Errc::unavailable, state.reason};
    return member_cell(state.store, "has_data") == "true";
  }
  if (!fs::exists(data_ / "store", ignored)) return false;
  const auto store = open_store_at_rest(data_);
  return !store || storage::has_lane_rows(**store);
}

Result<void> RestoreTarget::open(const std::string& socket, const std::string& config_file) {
  std::error_code error;
  fs::create_directories(data_, error);
  directory_ = ::open(data_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory_ < 0 || ::fstat(directory_, &status_) != 0)
    return broker::backup_files::fault(data_, error ? error.message() : std::strerror(errno));
  if (::flock(directory_, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    auto node = LocalNode::open(socket, config_file);
    if (!node || !fs::equivalent(node->config().persistence_location, data_, error)) {
      return Error{Errc::busy, data_.string() +
                                   " is in use; stop narud, or run this command as root and name "
                                   "narud's configuration with --config"};
    }
    node_.emplace(std::move(*node));
  }
  const Result<bool> is_used = has_data();
  if (!is_used) return is_used.error();
  if (*is_used) {
    return Error{Errc::refused, data_.string() +
                                    " has data, and nothing was changed; stop narud, move that "
                                    "directory aside, and create an empty one for narud's user"};
  }
  fs::remove_all(work_directory(), error);  // Of an interrupted restore.
  has_work_directory_ = ::mkdir(work_directory().c_str(), 0700) == 0;
  if (has_work_directory_) return {};
  return broker::backup_files::fault(work_directory(), std::strerror(errno));
}

Result<void> RestoreTarget::finish(const fs::path& restored) {
  Result<void> step = ::geteuid() == 0 ? give_tree(restored, status_) : Result<void>{};
  if (step)
    step = broker::backup_files::rename_synced(restored, data_ / broker::restored_data_name);
  return step && !node_ ? broker::adopt_restored_data(data_) : step;
}

Result<void> RestoreTarget::restart() {
  if (!node_) return {};
  if (auto signalled = node_->restart(); !signalled) return signalled;
  const SystemClock clock;
  for (Instant deadline = clock.now() + restore_restart_patience;
       clock.now() < deadline && !node_->has_exited();
       std::this_thread::sleep_for(restart_poll_interval)) {
    std::error_code ignored;
    if (fs::exists(data_ / broker::restored_data_name, ignored)) continue;
    const NodeState::Kind kind = node_->probe().kind;
    if (kind == NodeState::Kind::alone || kind == NodeState::Kind::member) return {};
    // Reading a large store can take long.
    if (kind == NodeState::Kind::silent) deadline = clock.now() + restore_restart_patience;
  }
  return Error{Errc::io,
               "the data is restored, but narud has not started with it; see its log, and start "
               "it again"};
}

}  // namespace naru::tools
