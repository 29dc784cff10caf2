// broker/backup/stored_backups.hpp
//
// Lists, fetches and deletes the backups of a destination. See backup_manifest.hpp for their form.
//
// Each call blocks, on the thread of its destination. Memory holds one chunk and the chunks' names.
#pragma once

#include <filesystem>
#include <set>

#include <nlohmann/json_fwd.hpp>

#include "broker/backup/backup_destination.hpp"
#include "broker/backup/backup_manifest.hpp"

namespace naru::broker {

struct StoredBackup {
  Bytes name;
  BackupHead head;  // Has its defaults if it is damaged.
  bool is_damaged = false;
};
using StoredBackups = std::vector<StoredBackup>;  // The oldest first.

Result<StoredBackups> list_backups(BackupDestination& destination);
// Returns the list as the API and the command line show it.
nlohmann::ordered_json describe_backups(const StoredBackups& backups);

// Returns true if the error is a damaged or missing object, and no fault of the connection.
bool is_backup_damage(const Error& error);
Result<BackupManifest> read_backup_manifest(BackupDestination& destination,
                                            const StoredBackup& backup);
// Returns the chunks that the backup needs, with those of its manifest.
Result<std::set<Bytes>> find_backup_chunks(BackupDestination& destination,
                                           const StoredBackup& backup);
// Returns the verified content of the chunks.
Result<Bytes> read_backup_chunks(BackupDestination& destination, const ChunkNames& chunks);
// Writes the verified files into a new directory, and does not sync them.
Result<void> fetch_backup_files(BackupDestination& destination, const BackupManifest& manifest,
                                const std::filesystem::path& directory);

// Keeps the newest `keep` backups whose manifest is intact. Deletes the older ones, and the chunks
// that no kept backup needs. Returns the backups that are left.
// REQUIRES: BackupDestination::claim() has succeeded for the writer since `backups` were listed.
Result<StoredBackups> prune_backups(BackupDestination& destination, StoredBackups backups,
                                    std::size_t keep);

}  // namespace naru::broker
