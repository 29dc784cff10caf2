// broker/app/store/backup_files.hpp
//
// The file operations of backups and restores, for one store and for a cluster.
//
// File IO. Any thread.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "storage/base/result.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker::backup_files {

namespace fs = std::filesystem;

struct StoredFile {
  std::string name;
  std::uint64_t bytes = 0;
  std::optional<std::uint32_t> crc32c;  // Empty if the release that wrote it had no checksums.
};
using StoredFiles = std::vector<StoredFile>;

void to_json(nlohmann::ordered_json& json, const StoredFile& file);
void from_json(const nlohmann::ordered_json& json, StoredFile& file);

Error fault(const fs::path& path, const std::string& text);
using storage::sync_path;
Result<void> rename_synced(const fs::path& from, const fs::path& to);
Result<StoredFiles> list_files(const fs::path& directory);
Result<void> add_checksums(const fs::path& directory, StoredFiles& files);
// Opens a checkpoint and reads every row.
Result<void> verify_copy(const fs::path& directory);
// Checks the names and sizes.
Result<void> check_files(const fs::path& store, const StoredFiles& files);
// Also verifies the checksums.
Result<void> copy_files(const fs::path& from, const fs::path& to, const StoredFiles& files);

// Creates and returns DIRECTORY.partial. Neither it nor the directory may exist.
Result<fs::path> begin_backup(const std::string& directory);
// Makes a data directory whose store is what `fill` has written to its argument. The directory may
// hold only lost+found, and does so again after an error.
Result<void> restore_into(const std::string& data,
                          const std::function<Result<void>(const fs::path& store)>& fill);

}  // namespace naru::broker::backup_files
