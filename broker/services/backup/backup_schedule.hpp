// broker/services/backup/backup_schedule.hpp
//
// BackupSchedule takes the backups of the section `backup`, on the node that is the destination's
// writer. Each round reads the destination and takes a backup if one is due, so the schedule needs
// no state to survive a restart or a failover. A backup is staged in the data directory, where it
// shares the store's files, and is uploaded from there.
//
// Used on shard 0. Owned by Services.
#pragma once

#include "broker/backup/stored_backups.hpp"
#include "broker/config/config.hpp"
#include "broker/services/backup/backup_health.hpp"
#include "broker/services/backup/destination_thread.hpp"

namespace naru::broker {

class BackupSchedule {
 public:
  struct Parts {
    Control& control;
    RecordMirror& mirror;
  };
  // Deletes what an earlier run has staged. Returns null without the section.
  static Result<std::unique_ptr<BackupSchedule>> open(const Config& config, Bytes config_file,
                                                      Parts parts);
  BackupSchedule(const Config& config, Bytes config_file, Parts parts,
                 std::unique_ptr<BackupDestination> destination);

  awaitable<void> run();  // Until stop().
  void stop();

  // Makes a backup due that has all that is acknowledged now. Returns the time of the request.
  WallMillis request_backup();
  const Bytes& destination() const { return section_.name; }
  // As of the last round, at most an hour ago. Empty until this node has read them as the writer.
  const std::optional<StoredBackups>& backups() const { return backups_; }
  bool is_busy() const;                              // A round runs, or is about to.
  const Bytes& failure() const { return failure_; }  // Of the last round, or empty.
  BackupHealth health() const;

 private:
  awaitable<void> run_round();
  awaitable<Result<void>> back_up_if_due();
  awaitable<Result<StoredBackups>> stage_and_upload();
  awaitable<Result<void>> prune(StoredBackups backups);
  std::uint64_t millis_until_due() const;  // 0 if a backup is due now.

  const BackupConfig section_;
  const ClusterConfig cluster_;
  const Bytes config_file_;
  const std::filesystem::path staging_;
  const Parts parts_;
  DestinationThread thread_;
  std::optional<StoredBackups> backups_;
  Bytes failure_;
  unsigned failed_rounds_ = 0;  // In a row.
  WallMillis requested_at_ = 0;
  WallMillis writer_since_ = 0;  // 0 while this node is not the writer.
  StoreMillis next_round_at_ = 0;
  bool is_in_round_ = false;
  bool is_stopped_ = false;
};

}  // namespace naru::broker
