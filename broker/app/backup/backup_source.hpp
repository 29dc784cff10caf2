// broker/app/backup/backup_source.hpp
//
// BackupSource is a member's side of the backup of its cluster. The node that writes the backup
// sends it these steps, each a JSON object with `step` and `id`:
//
//   pause       Stops messages from moving between lanes.
//   positions   Returns how far each lane that this node leads is applied.
//   checkpoint  Waits for the positions in `needed`, makes a checkpoint of the store in the data
//               directory, and returns the lanes and files that it has.
//   resume      Ends the pause, and fails if it has run out before.
//   read        Returns a piece of a `file`, from `offset`.
//   wait        Does nothing; the backup is still running.
//   retained    Instead of a checkpoint: makes a store with only the retained messages.
//   end         Deletes the checkpoint.
//
// It serves one backup at a time, and gives up on one that has been silent for a minute.
//
// Used on shard 0. Owned by NodeControl.
#pragma once

#include <filesystem>
#include <functional>

#include "broker/app/status/node_status.hpp"
#include "broker/calls/control.hpp"
#include "broker/net/http/json_text.hpp"

namespace naru::broker {

// Runs the work on the thread for backups, and resumes on shard 0.
using RunFileWork = std::function<awaitable<Result<void>>(std::function<Result<void>()>)>;

class BackupSource {
 public:
  BackupSource(Control& control, const NodeStatus& node, RunFileWork run)
      : control_(control), node_(node), run_(std::move(run)) {}

  // Deletes the checkpoint that an earlier run has left.
  static void clean_up(const std::string& data_directory);
  awaitable<HttpResponse> answer(Json request);

 private:
  awaitable<HttpResponse> pause();
  awaitable<HttpResponse> positions();
  awaitable<HttpResponse> checkpoint(std::vector<std::uint64_t> needed);
  awaitable<HttpResponse> copy_retained();
  // Lists the files that `make` puts into the directory, or none if `make` is empty.
  using MakeCopy = std::function<Result<void>(const std::string& directory)>;
  awaitable<HttpResponse> reply_with_copy(MakeCopy make, std::vector<std::uint16_t> lanes);
  awaitable<HttpResponse> read(std::string file, std::uint64_t offset);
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
