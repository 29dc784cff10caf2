// broker/app/backup/backup_calls.hpp
//
// The steps that ClusterBackup sends to the BackupSource of each member. They share one route and
// one request, and differ in their reply. They have no serve(), because their state is not among
// the services: the route reaches BackupSource through Control::answer_backup_step().
#pragma once

#include "broker/app/store/backup_files.hpp"
#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

struct BackupStep {
  struct Request {
    Bytes step{};
    std::uint64_t id = 0;                                // Of the backup.
    std::optional<std::vector<std::uint64_t>> needed{};  // With `checkpoint`; by lane.
    std::optional<std::string> file{};                   // With `read`, as is `offset`.
    std::optional<std::uint64_t> offset{};
    NARU_WIRE_FIELDS(Request, step, id, needed, file, offset)
  };
  static HttpRequest to_request(const Request& request);
};

//   pause   Stops messages from moving between lanes.
//   resume  Ends the pause, and fails if it has run out before.
//   wait    Does nothing; the backup is still running.
//   verify  Starts a search for damage in the member's store.
//   end     Deletes the checkpoint.
struct SteerBackup : BackupStep {
  struct Reply {
    NARU_WIRE_FIELDS(Reply)
  };
};

//   positions  Returns how far each lane that the member leads is applied.
struct FindBackupPositions : BackupStep {
  struct Reply {
    std::vector<std::uint64_t> applied;  // By lane.
    std::uint32_t term = 0;              // The highest of its lanes.
    NARU_WIRE_FIELDS(Reply, applied, term)
  };
};

//   checkpoint  Waits for the positions in `needed`, and makes a checkpoint of the store in the
//               data directory.
//   retained    Instead of a checkpoint: makes a store with only the retained messages.
struct MakeBackupCopy : BackupStep {
  struct Reply {
    StoreMillis store_time = 0;
    WallMillis taken_at = 0;
    std::vector<std::uint16_t> lanes{};
    backup_files::StoredFiles files{};
    NARU_WIRE_FIELDS(Reply, store_time, taken_at, lanes, files)
  };
};

//   read  Returns a piece of a file of that copy.
struct ReadBackupPiece : BackupStep {
  using Reply = Bytes;
  static HttpResponse to_response(const Reply& piece) {
    return {200, piece, {}, "application/octet-stream"};
  }
  static std::optional<Reply> from_response(const HttpResponse& response) { return response.body; }
};

}  // namespace naru::broker
