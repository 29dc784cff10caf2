// tools/naru/backup/restore_site.cpp
#include "tools/naru/backup/restore_site.hpp"

#include "broker/app/reload/config_check.hpp"
#include "broker/app/store/cluster_restore.hpp"
#include "broker/backup/decision_log.hpp"
#include "tools/naru/backup/restore_target.hpp"
#include "tools/naru/backup/site_files.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/cluster/file_changes.hpp"
#include "tools/naru/store/restore_result.hpp"

namespace naru::tools {
namespace {

// One run of the command, after it has chosen its backup.
struct SiteRestore {
  // Returns true if the configuration is, or will be, that of the restored data. Otherwise it may
  // be that of a running site, and the restore is a drill.
  bool owns_config() const {
    std::error_code ignored;
    if (!source.config) return !choices.source.config_file.empty();
    return std::filesystem::equivalent(source.config->persistence_location, data, ignored);
  }
  Result<broker::SetupPlan> plan_files(const broker::BackupManifest& manifest) const;
  Result<broker::BackupFacts> restore_data(const broker::BackupManifest& manifest,
                                           const std::filesystem::path& work) const;
  Outcome start_node(RestoreTarget& target) const;
  Outcome run(const Invocation& invocation) const;

  const RestoreChoices& choices;
  const OpenedSource& source;
  const broker::StoredBackup& backup;
  std::optional<WallMillis> until;
  std::string data;  // Absolute.
};

Error suggest_other_backup(Error error) {
  if (broker::is_backup_damage(error)) error.text += "; choose an older backup with --backup";
  return as_failure(std::move(error));
}

Result<broker::SetupPlan> SiteRestore::plan_files(const broker::BackupManifest& manifest) const {
  if (!backup.head.has_site_files) {
    print_error(
        "the backup was taken without a key, so it has no configuration, device CA or cluster key; "
        "put your own copies in place");
    return broker::SetupPlan{};
  }
  if (!owns_config()) {
    print_error("the backup's configuration and keys are not written, because " +
                source.config_file + " does not name " + data +
                "; to get them, name a new file with --config");
    return broker::SetupPlan{};
  }
  const auto site_files = broker::read_backup_chunks(*source.destination, manifest.site_files);
  if (!site_files) return suggest_other_backup(site_files.error());
  return plan_site_files(source, *site_files, data, choices.address);
}

// Makes the data directory `work`/data.
Result<broker::BackupFacts> SiteRestore::restore_data(const broker::BackupManifest& manifest,
                                                      const std::filesystem::path& work) const {
  print_error("fetching backup " + backup.name + ", " + std::to_string(backup.head.bytes) +
              " bytes");
  const auto fetched = broker::fetch_backup_files(*source.destination, manifest, work / "backup");
  if (!fetched) return suggest_other_backup(fetched.error());
  broker::RestoreTerms terms;
  if (source.destination->key().encrypts())
    terms.replay = broker::replay_from(*source.destination, until);
  auto restored = backup.head.is_cluster
                      ? broker::restore_cluster(work / "backup", work / "data", terms)
                      : broker::restore_backup(work / "backup", work / "data", terms);
  std::error_code ignored;
  std::filesystem::remove_all(work / "backup", ignored);
  return restored;
}

Outcome SiteRestore::start_node(RestoreTarget& target) const {
  std::error_code ignored;
  const bool has_config = owns_config() && std::filesystem::exists(source.config_file, ignored);
  const std::string errors =
      has_config ? list_errors(broker::check_config(source.config_file)) : "";
  if (!errors.empty()) {
    return Error{Errc::refused,
                 "the data is restored, but the configuration does not work on this machine; "
                 "correct it, and then restart narud" +
                     errors};
  }
  if (target.is_running()) {
    print_error("restarting the node");
    if (auto restarted = target.restart(); !restarted) return restarted.error();
    print_error("the node runs with the restored data; see `naru status`");
  } else if (has_config) {
    print_error("next, start narud with " + source.config_file +
                "; add --drill to only try the backup, or this node takes over the destination");
  } else {
    print_error("next, start narud with --data " + data + "; add --drill to only try the backup");
  }
  if (!backup.head.is_cluster) return ExitCode::done;
  const bool is_alone =
      has_config && broker::load_config(source.config_file).config.cluster.name.empty();
  print_error(
      std::string{"then run `naru cluster "} + (is_alone ? "create" : "token") +
      "` here, and `naru cluster join` on each new machine; an earlier member only needs a start");
  return ExitCode::done;
}

Outcome SiteRestore::run(const Invocation& invocation) const {
  const auto manifest = broker::read_backup_manifest(*source.destination, backup);
  if (!manifest) return suggest_other_backup(manifest.error());
  RestoreTarget target{data};
  if (auto opened = target.open(invocation.api.socket, source.config_file); !opened)
    return opened.error();
  const auto plan = plan_files(*manifest);
  if (!plan) return plan.error();
  const auto restored = restore_data(*manifest, target.work_directory());
  if (!restored) return restored.error();
  FileChanges changes{target.group(), ".before-restore"};
  Result<void> step = changes.apply(*plan);
  if (step) step = target.finish(target.work_directory() / "data");
  if (!step) {
    changes.undo();
    return step.error();
  }
  changes.print_summary();
  print_leaves(Json{{"backup", backup.name},
                    {"data", data},
                    {"taken_at", format_time(restored->taken_at)},
                    {"held_commands", restored->held_commands}},
               invocation.json);
  print_restore_result(*restored, data);
  return start_node(target);
}

}  // namespace

Outcome restore_site(const Invocation& invocation, const RestoreChoices& choices) {
  std::optional<WallMillis> until;
  if (!choices.until.empty()) {
    const Result<WallMillis> time = parse_time(choices.until, SystemClock{}.wall());
    if (!time) return Error{Errc::invalid, "--until: " + time.error().text};
    until = *time;
  }
  const auto source = open_backup_source(choices.source);
  if (!source) return source.error();
  const auto backup = choose_backup(*source, choices.backup, until);
  if (!backup) return backup.error();
  std::string data = choices.data;
  if (data.empty() && source->config) data = source->config->persistence_location;
  if (data.empty()) {
    return Error{Errc::invalid,
                 source->config_file + " does not exist; name the data directory with --data"};
  }
  data = std::filesystem::absolute(data).lexically_normal();
  return SiteRestore{choices, *source, *backup, until, data}.run(invocation);
}

}  // namespace naru::tools
