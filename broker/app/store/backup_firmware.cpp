// broker/app/store/backup_firmware.cpp
#include "broker/app/store/backup_firmware.hpp"

#include "broker/config/config.hpp"
#include "broker/firmware/directory_store.hpp"
#include "broker/firmware/firmware_folder.hpp"

namespace naru::broker {
namespace {

// A firmware file never changes, so two directories can share it.
Result<void> link_or_copy(const std::filesystem::path& from, const std::filesystem::path& to) {
  std::error_code error;
  std::filesystem::remove(to, error);
  std::filesystem::create_hard_link(from, to, error);
  if (error) std::filesystem::copy_file(from, to, error);
  if (!error) return backup_files::sync_path(to);
  return backup_files::fault(to, "cannot be copied from " + from.string() + ": " + error.message());
}

// Returns the complete firmware files of `from`, which are then durably in `to` as well.
Result<backup_files::StoredFiles> share_firmware(const std::filesystem::path& from,
                                                 const std::filesystem::path& to) {
  const Result<FileSizes> listed = DirectoryStore{from.string(), 0}.list();
  if (!listed) return listed.error();
  std::error_code error;
  std::filesystem::create_directories(to, error);
  if (error) return backup_files::fault(to, error.message());
  backup_files::StoredFiles files;
  for (const auto& [name, bytes] : *listed) {
    const Result<void> shared = link_or_copy(from / name, to / name);
    if (shared) {
      files.push_back({name, bytes, {}});
    } else if (std::filesystem::exists(from / name, error)) {  // Otherwise it was just deleted.
      return shared.error();
    }
  }
  if (const auto synced = backup_files::sync_path(to); !synced) return synced.error();
  return files;
}

}  // namespace

std::string kept_firmware_directory(const Config& config) {
  if (config.firmware_url.empty() || !config.firmware_bucket.empty()) return {};
  if (!config.firmware_directory.empty()) return config.firmware_directory;
  return std::filesystem::path{config.persistence_location} / firmware_folder;
}

Result<backup_files::StoredFiles> back_up_firmware(const std::string& directory,
                                                   const std::filesystem::path& backup) {
  if (directory.empty()) return backup_files::StoredFiles{};
  auto files = share_firmware(directory, backup / firmware_folder);
  if (!files) return files;
  const auto summed = backup_files::add_checksums(backup / firmware_folder, *files);
  if (!summed) return summed.error();
  return files;
}

Result<void> restore_firmware(const std::filesystem::path& backup,
                              const backup_files::StoredFiles& files,
                              const std::filesystem::path& data) {
  if (files.empty()) return {};
  auto whole = backup_files::check_files(backup / firmware_folder, files);
  if (!whole) return whole;
  return backup_files::copy_files(backup / firmware_folder, data / firmware_folder, files);
}

Result<void> move_firmware_to_its_directory(const Config& config) {
  const auto from = std::filesystem::path{config.persistence_location} / firmware_folder;
  std::error_code ignored;
  if (config.firmware_directory.empty() || !std::filesystem::exists(from, ignored) ||
      std::filesystem::equivalent(from, config.firmware_directory, ignored))
    return {};
  const auto files = share_firmware(from, config.firmware_directory);
  if (!files) return files.error();
  for (const backup_files::StoredFile& file : *files)
    std::filesystem::remove(from / file.name, ignored);
  return {};
}

}  // namespace naru::broker
