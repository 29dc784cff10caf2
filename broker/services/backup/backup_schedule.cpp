// broker/services/backup/backup_schedule.cpp
#include "broker/services/backup/backup_schedule.hpp"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/detached.hpp>

#include "broker/backup/backup_upload.hpp"
#include "broker/backup/decision_log.hpp"
#include "broker/calls/control.hpp"
#include "broker/config/join/offer_files.hpp"
#include "broker/text/format_utc.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/features_6.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr unsigned schedule_tick_moments = 25;
constexpr std::uint64_t round_gap_max = 3'600'000, retry_gap_min = 1'000, retry_gap_max = 900'000;
constexpr const char* omitted_without_key =
    "the configuration, private keys and the decisions since the last backup";

std::filesystem::path staging_directory(const Config& config) {
  std::error_code ignored;
  return std::filesystem::absolute(config.persistence_location, ignored) / "backup.staging";
}

Result<void> remove_staged(const std::filesystem::path& staging) {
  std::error_code error;
  for (const char* const suffix : {"", ".partial"}) {
    std::filesystem::remove_all(staging.string() + suffix, error);
    if (error) return Error{Errc::io, staging.string() + suffix + ": " + error.message()};
  }
  return {};
}

Result<Bytes> encode_site_files(const Bytes& config_file, const Bytes& host) {
  Result<JoinOffer> offer = read_join_offer(config_file);
  if (!offer) return offer.error();
  offer->host = host;
  Bytes encoded;
  encode_fields(*offer, encoded);
  return encoded;
}

// Returns the result of `work`, which runs on the destination's thread.
template <class Value>
awaitable<Result<Value>> compute_on(DestinationThread* thread,
                                    std::function<Result<Value>(BackupDestination&)> work) {
  const auto value = std::make_shared<Result<Value>>();
  DestinationThread::Work keeping = [value, work = std::move(work)](BackupDestination& to) {
    *value = work(to);
    return Result<void>{};
  };
  const Result<void> done = co_await thread->run(std::move(keeping));
  if (!done) co_return done.error();
  co_return std::move(*value);
}

}  // namespace

Result<std::unique_ptr<BackupSchedule>> BackupSchedule::open(const Config& config,
                                                             Bytes config_file, Parts parts) {
  static_cast<void>(remove_staged(staging_directory(config)));  // The next backup reports a fault.
  if (config.backup.name.empty()) return std::unique_ptr<BackupSchedule>{};
  auto destination = BackupDestination::open(config.backup);
  if (!destination) return destination.error();
  if (!(*destination)->key().encrypts()) {
    log(Severity::warning, "backup_unencrypted",
        {{"omits", omitted_without_key}, {"remedy", "set encryption_keyfile"}});
  }
  return std::make_unique<BackupSchedule>(config, std::move(config_file), parts,
                                          std::move(*destination));
}

BackupSchedule::BackupSchedule(const Config& config, Bytes config_file, Parts parts,
                               std::unique_ptr<BackupDestination> destination)
    : section_(config.backup),
      cluster_(config.cluster),
      config_file_(std::move(config_file)),
      staging_(staging_directory(config)),
      parts_(parts),
      thread_(parts.control, parts.mirror, std::move(destination)) {}

void BackupSchedule::stop() {
  is_stopped_ = true;
  thread_.stop();
}

WallMillis BackupSchedule::request_backup() {
  next_round_at_ = 0;
  requested_at_ = parts_.control.wall();
  return requested_at_;
}

bool BackupSchedule::is_busy() const {
  return is_in_round_ || parts_.control.store_now() >= next_round_at_;
}

// A round runs beside this loop, so that a destination that hangs still makes the backup overdue.
awaitable<void> BackupSchedule::run() {
  const auto executor = co_await boost::asio::this_coro::executor;
  while (!is_stopped_) {
    if (thread_.is_writer()) {
      if (writer_since_ == 0) writer_since_ = parts_.control.wall();
      if (!is_in_round_ && is_busy() && !parts_.control.format().can_rise()) {
        is_in_round_ = true;
        boost::asio::co_spawn(executor, run_round(), boost::asio::detached);
      }
    } else {
      writer_since_ = requested_at_ = next_round_at_ = 0;
      failed_rounds_ = 0;
      failure_.clear();
      if (!is_in_round_) backups_.reset();
    }
    co_await Patience::pause(schedule_tick_moments);
  }
}

awaitable<void> BackupSchedule::run_round() {
  next_round_at_ = std::numeric_limits<StoreMillis>::max();  // A request lowers it meanwhile.
  const Result<void> done = co_await back_up_if_due();
  if (is_stopped_) co_return;
  std::uint64_t gap = 0;
  if (done) {
    failed_rounds_ = 0;
    failure_.clear();
    gap = std::min(millis_until_due(), round_gap_max);
  } else {
    failure_ = done.error().text;
    gap = std::min({retry_gap_min << std::min(failed_rounds_++, 10U), retry_gap_max,
                    static_cast<std::uint64_t>(section_.interval.count())});
    log(Severity::error, "backup_failed", {{"reason", failure_}, {"retry_in_s", gap / 1'000}});
  }
  next_round_at_ = std::min(next_round_at_, parts_.control.store_now() + gap);
  is_in_round_ = false;
}

std::uint64_t BackupSchedule::millis_until_due() const {
  if (!backups_ || backups_->empty()) return 0;
  const BackupHead& newest = backups_->back().head;
  const WallMillis now = parts_.control.wall();
  const auto interval = static_cast<WallMillis>(section_.interval.count());
  // A backup that a wrong clock has dated in the future must not hold up the next.
  const bool is_current = newest.taken_at + interval > now && newest.taken_at <= now + interval &&
                          newest.taken_at >= requested_at_ &&
                          newest.restore == thread_.latest_restore();
  return is_current ? newest.taken_at + interval - now : 0;
}

awaitable<Result<void>> BackupSchedule::back_up_if_due() {
  Result<void> step = require_feature(parts_.control.format().version, feature::scheduled_backups);
  if (!step) co_return step;
  Result<StoredBackups> backups = co_await compute_on<StoredBackups>(&thread_, list_backups);
  if (!backups) co_return backups.error();
  backups_ = *backups;
  step = co_await thread_.claim();
  if (!step) co_return step;
  if (millis_until_due() != 0) {
    if (failed_rounds_ == 0) co_return step;
    co_return co_await prune(std::move(*backups));  // That may be what has failed.
  }
  const DestinationThread::Work clean = [staging = staging_](BackupDestination&) {
    return remove_staged(staging);
  };
  step = co_await thread_.run(clean);
  if (!step) co_return step;
  backups = co_await stage_and_upload();
  step = co_await thread_.run(clean);
  if (!backups) co_return backups.error();
  backups_ = *backups;
  const StoredBackup& taken = backups->back();
  log(Severity::notice, "backup_taken",
      {{"destination", section_.name},
       {"name", taken.name},
       {"bytes", taken.head.bytes},
       {"sent_bytes", taken.head.sent_bytes},
       {"has_site_files", taken.head.has_site_files}});
  if (step) step = co_await thread_.claim();
  if (!step) co_return step;
  co_return co_await prune(std::move(*backups));
}

awaitable<Result<StoredBackups>> BackupSchedule::stage_and_upload() {
  Control& control = parts_.control;
  BackupHead head{.taken_at = control.wall(),
                  .is_cluster = !cluster_.name.empty(),
                  .restore = thread_.latest_restore()};
  requested_at_ = std::min(requested_at_, head.taken_at);  // The clock may have been set back.
  auto staging = head.is_cluster ? control.back_up_cluster(staging_) : control.backup(staging_);
  const Result<BackupTold> staged = co_await std::move(staging);
  if (!staged) co_return staged.error();
  const auto upload = std::make_shared<BackupUpload>(std::move(head));
  DestinationThread::Work send = [upload, directory = staging_, file = config_file_,
                                  host = cluster_.reached_at().host](BackupDestination& to) {
    const Result<Bytes> site = to.key().encrypts() ? encode_site_files(file, host) : Bytes{};
    return site ? upload->send(to, directory, *site) : site.error();
  };
  Result<void> step = co_await thread_.run(std::move(send));
  if (step) step = co_await thread_.claim();
  if (!step) co_return step.error();
  const auto commit = [upload](BackupDestination& to) { return upload->commit(to); };
  co_return co_await compute_on<StoredBackups>(&thread_, commit);
}

awaitable<Result<void>> BackupSchedule::prune(StoredBackups backups) {
  const auto work = [backups, keep = section_.keep](BackupDestination& destination) {
    Result<StoredBackups> left = prune_backups(destination, backups, keep);
    if (!left || left->empty() || left->front().is_damaged) return left;
    const Result<void> pruned = prune_decisions(destination, left->front().head.taken_at);
    return pruned ? left : Result<StoredBackups>{pruned.error()};
  };
  Result<StoredBackups> kept = co_await compute_on<StoredBackups>(&thread_, work);
  if (!kept)
    co_return Error{kept.error().code, "old backups are not deleted: " + kept.error().text};
  for (std::size_t old = 0; old + kept->size() < backups.size(); ++old)
    log(Severity::notice, "backup_deleted", {{"name", backups[old].name}});
  backups_ = std::move(*kept);
  co_return Result<void>{};
}

BackupHealth BackupSchedule::health() const {
  BackupHealth health;
  if (writer_since_ == 0) return health;
  const bool has_any = backups_ && !backups_->empty() && !backups_->back().is_damaged;
  const WallMillis newest = has_any ? backups_->back().head.taken_at : writer_since_;
  if (!failure_.empty()) health.warnings.push_back("the last backup has failed: " + failure_);
  if (is_backup_overdue(newest, section_.interval, parts_.control.wall())) {
    health.warnings.push_back("a backup is overdue: none has reached " + section_.name + " since " +
                              format_utc("%Y-%m-%dT%H:%M:%SZ", newest) +
                              "; search the log for backup_failed");
  }
  health.is_overdue = !health.warnings.empty();
  if (!thread_.encrypts()) {
    health.warnings.push_back("the backups in " + section_.name + " omit " + omitted_without_key +
                              "; set encryption_keyfile");
  }
  return health;
}

}  // namespace naru::broker
