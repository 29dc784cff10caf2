// broker/app/backup/backup_source.hpp
//
// BackupSource is a member's side of the backup of its cluster. The node that writes the backup
// sends it the steps in backup_calls.hpp.
//
// It serves one backup at a time, and gives up on one that has been silent for a minute.
//
// Used on shard 0. Owned by NodeControl.
#pragma once

#include <filesystem>
#include <functional>

#include "broker/app/backup/backup_calls.hpp"
#include "broker/app/status/node_status.hpp"
#include "broker/calls/control.hpp"

namespace naru::broker {

// Runs the work on the thread for backups, and resumes on shard 0.
using RunFileWork = std::function<awaitable<Result<void>>(std::function<Result<void>()>)>;

class BackupSource {
 public:
  BackupSource(Control& control, const NodeStatus& node, RunFileWork run)
      : control_(control), node_(node), run_(std::move(run)) {}

  // Deletes the checkpoint that an earlier run has left.
  static void clean_up(const std::string& data_directory);
  const Config& config() const { return node_.config; }
  std::filesystem::path checkpoint_directory() const;  // Inside the data directory.
  // Takes the body of a BackupStep.
  Answer answer_step(Bytes body);

 private:
  using ServedCopy = Served<MakeBackupCopy::Reply>;

  awaitable<Served<SteerBackup::Reply>> steer(Bytes step);
  awaitable<Served<SteerBackup::Reply>> pause();
  awaitable<FindBackupPositions::Reply> positions();
  awaitable<ServedCopy> checkpoint(std::vector<std::uint64_t> needed);
  awaitable<ServedCopy> copy_retained();
  // Lists the files that `make` puts into the directory, or none if `make` is empty.
  using MakeCopy = std::function<Result<void>(const std::string& directory)>;
  awaitable<ServedCopy> reply_with_copy(MakeCopy make, std::vector<std::uint16_t> lanes);
  awaitable<Served<Bytes>> read(std::string file, std::uint64_t offset);
  awaitable<void> set_pause(StoreMillis until);
  awaitable<void> end();
  awaitable<void> end_when_silent(std::uint64_t id);
  enum class Position : std::uint8_t {
    acknowledged,  // 0 unless this node leads the lane.
    written,       // 0 unless this node has the lane's rows.
  };
  // By lane. An unreplicated lane's index is 1.
  std::vector<std::uint64_t> indexes_of(Position position);

  Control& control_;
  const NodeStatus& node_;
  const RunFileWork run_;
  std::uint64_t id_ = 0;  // Of the backup in progress.
  Instant heard_at_;
  StoreMillis paused_until_ = 0;
};

}  // namespace naru::broker
