// tools/naru/backup/backup_source.cpp
#include "tools/naru/backup/backup_source.hpp"

#include <ranges>

#include "tools/naru/cli/api_address.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/cluster/local_node.hpp"

namespace naru::tools {
namespace {

Error explain_no_backups(broker::BackupDestination& destination) {
  const auto others = destination.other_keys();
  if (!others) return others.error();
  if (others->empty()) return {Errc::not_found, destination.name() + " has no backups"};
  std::string ids;
  for (const Bytes& id : *others) ids += (ids.empty() ? "" : ", ") + id;
  const std::string own = destination.key().encrypts()
                              ? "of this key (" + destination.key().id() + ")"
                              : "without a key";
  return {Errc::not_found, destination.name() + " has no backups " + own +
                               ", but has backups of other keys (" + ids +
                               "); name the right key with --keyfile"};
}

}  // namespace

Error as_failure(Error error) {
  if (error.code == Errc::unavailable) error.code = Errc::io;
  return error;
}

Result<OpenedSource> open_backup_source(const SourceChoices& choices) {
  OpenedSource source;
  source.config_file =
      std::filesystem::absolute(choices.config_file.empty() ? service_config : choices.config_file)
          .lexically_normal();
  if (std::error_code ignored; std::filesystem::exists(source.config_file, ignored)) {
    broker::ConfigOutcome loaded = broker::load_config(source.config_file);
    if (!loaded.ok()) {
      return Error{Errc::invalid,
                   "cannot use narud's configuration; run this command as root, or name another "
                   "file with --config" +
                       list_errors(loaded.problems)};
    }
    source.config = std::move(loaded.config);
  }
  broker::BackupConfig section = source.config ? source.config->backup : broker::BackupConfig{};
  if (!choices.destination.empty()) section.name = choices.destination;
  if (!choices.keyfile.empty()) section.encryption_keyfile = choices.keyfile;
  if (!choices.endpoint.empty()) section.endpoint = choices.endpoint;
  if (!choices.region.empty()) section.region = choices.region;
  if (section.region.empty()) section.region = read_variable("AWS_REGION");
  if (section.name.empty()) {
    return Error{Errc::invalid, source.config_file +
                                    " has no section backup; name the destination, such as /backup "
                                    "or s3://fleet/naru"};
  }
  if (section.name.starts_with(broker::s3_scheme)) {
    if (section.encryption_keyfile.empty())
      return Error{Errc::invalid, "backups in a bucket are encrypted; name the key with --keyfile"};
    if (section.endpoint.empty() && section.region.empty())
      return Error{Errc::invalid, "name the bucket's --region, or its server with --endpoint"};
  }
  auto destination = broker::BackupDestination::open(section);
  if (!destination) return destination.error();
  auto backups = broker::list_backups(**destination);
  if (!backups) return as_failure(backups.error());
  if (backups->empty()) return as_failure(explain_no_backups(**destination));
  source.destination = std::move(*destination);
  source.backups = std::move(*backups);
  return source;
}

Result<broker::StoredBackup> choose_backup(const OpenedSource& source, const std::string& name,
                                           std::optional<WallMillis> until) {
  for (const broker::StoredBackup& backup : std::views::reverse(source.backups)) {
    const bool is_in_time = !until || backup.head.taken_at <= *until;
    if (is_in_time && (name.empty() || backup.name == name)) return backup;
  }
  return Error{Errc::not_found,
               source.destination->name() + " has no backup" + (name.empty() ? "" : " " + name) +
                   (until ? " from before " + format_time(*until) : "") + "; see naru backup list"};
}

}  // namespace naru::tools
