// tools/naru/backup/backup_source.hpp
//
// Opens the destination that the command line and the configuration name, without a broker.
//
// Does blocking IO. Lives on the one thread of naru.
#pragma once

#include "broker/backup/stored_backups.hpp"
#include "broker/config/config.hpp"

namespace naru::tools {

// An empty value was not given.
struct SourceChoices {
  std::string destination, keyfile, endpoint, region, config_file;

  bool operator==(const SourceChoices&) const = default;
};

struct OpenedSource {
  std::string config_file;               // Absolute.
  std::optional<broker::Config> config;  // Empty if that file does not exist.
  std::unique_ptr<broker::BackupDestination> destination;
  broker::StoredBackups backups;  // At least one.
};

// For a destination's error. naru's exit status for Errc::unavailable would blame the broker.
Error as_failure(Error error);

Result<OpenedSource> open_backup_source(const SourceChoices& choices);

// Returns the backup of this name, or without a name the newest that is not after `until`.
Result<broker::StoredBackup> choose_backup(const OpenedSource& source, const std::string& name,
                                           std::optional<WallMillis> until);

}  // namespace naru::tools
