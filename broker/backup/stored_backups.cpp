// broker/backup/stored_backups.cpp
#include "broker/backup/stored_backups.hpp"

#include <algorithm>
#include <fstream>

#include <nlohmann/json.hpp>

namespace naru::broker {
namespace {

Error write_fault(const std::filesystem::path& path) {
  return {Errc::io, path.string() + ": cannot be written; check the free disk space"};
}

Result<void> fetch_file(BackupDestination& destination, const ChunkNames& chunks,
                        const std::filesystem::path& path) {
  std::ofstream out{path, std::ios::binary};
  for (const Bytes& name : chunks) {
    const Result<Bytes> content = read_backup_chunks(destination, {name});
    if (!content) return content.error();
    if (!out.write(content->data(), std::ssize(*content))) break;
  }
  out.close();
  return out ? Result<void>{} : write_fault(path);
}

Result<void> erase_other_chunks(BackupDestination& destination, const std::set<Bytes>& needed,
                                std::uint64_t number_max) {
  const auto chunks = destination.list(backup_chunks_folder);
  if (!chunks) return chunks.error();
  for (const Bytes& name : *chunks) {
    const std::uint64_t number = backup_number_of(name);
    if (number == 0 || number > number_max || needed.contains(name)) continue;
    if (auto erased = destination.erase(backup_chunks_folder + name); !erased) return erased;
  }
  return {};
}

}  // namespace

bool is_backup_damage(const Error& error) {
  return error.code == Errc::corrupt || error.code == Errc::not_found;
}

Result<StoredBackups> list_backups(BackupDestination& destination) {
  const auto names = destination.list(backup_heads_folder);
  if (!names) return names.error();
  StoredBackups backups;
  for (const Bytes& name : *names) {
    if (backup_number_of(name) == 0) continue;
    const Result<Bytes> bytes = destination.get(backup_heads_folder + name);
    if (!bytes && bytes.error().code == Errc::not_found) continue;  // Deleted meanwhile.
    if (!bytes && bytes.error().code != Errc::corrupt) return bytes.error();
    Result<BackupHead> head = decode_backup_head(bytes ? BytesView{*bytes} : BytesView{});
    if (!head && head.error().code == Errc::newer)
      return Error{Errc::newer, destination.name() + ": " + name + ' ' + head.error().text};
    backups.push_back({name, head ? std::move(*head) : BackupHead{}, !head});
  }
  std::ranges::stable_sort(backups, {},
                           [](const StoredBackup& each) { return backup_number_of(each.name); });
  return backups;
}

nlohmann::ordered_json describe_backups(const StoredBackups& backups) {
  auto list = nlohmann::ordered_json::array();
  for (const auto& [name, head, is_damaged] : backups) {
    list.push_back({{"name", name},
                    {"taken_at", head.taken_at},
                    {"is_cluster", head.is_cluster},
                    {"has_site_files", head.has_site_files},
                    {"is_damaged", is_damaged},
                    {"bytes", head.bytes},
                    {"sent_bytes", head.sent_bytes}});
  }
  return list;
}

Result<Bytes> read_backup_chunks(BackupDestination& destination, const ChunkNames& chunks) {
  Bytes content;
  for (const Bytes& name : chunks) {
    const Result<Bytes> chunk = destination.get(backup_chunks_folder + name);
    if (!chunk) return chunk;
    content += *chunk;
  }
  return content;
}

Result<BackupManifest> read_backup_manifest(BackupDestination& destination,
                                            const StoredBackup& backup) {
  const Result<Bytes> bytes = read_backup_chunks(destination, backup.head.manifest);
  if (!bytes) return bytes.error();
  std::optional<BackupManifest> manifest = decode_backup_manifest(*bytes);
  if (manifest) return std::move(*manifest);
  return Error{Errc::corrupt, destination.name() + ": backup " + backup.name + " is damaged"};
}

Result<std::set<Bytes>> find_backup_chunks(BackupDestination& destination,
                                           const StoredBackup& backup) {
  const Result<BackupManifest> manifest = read_backup_manifest(destination, backup);
  if (!manifest) return manifest.error();
  std::set<Bytes> chunks{backup.head.manifest.begin(), backup.head.manifest.end()};
  chunks.insert(manifest->site_files.begin(), manifest->site_files.end());
  for (const BackupEntry& entry : manifest->entries)
    chunks.insert(entry.chunks.begin(), entry.chunks.end());
  return chunks;
}

Result<void> fetch_backup_files(BackupDestination& destination, const BackupManifest& manifest,
                                const std::filesystem::path& directory) {
  std::error_code error;
  if (!std::filesystem::create_directory(directory, error)) return write_fault(directory);
  for (const BackupEntry& entry : manifest.entries) {
    const std::filesystem::path path = directory / entry.path;
    if (entry.is_directory) {
      if (!std::filesystem::create_directory(path, error)) return write_fault(path);
    } else if (auto fetched = fetch_file(destination, entry.chunks, path); !fetched) {
      return fetched;
    }
  }
  return {};
}

Result<StoredBackups> prune_backups(BackupDestination& destination, StoredBackups backups,
                                    std::size_t keep) {
  if (backups.empty()) return backups;
  std::set<Bytes> needed;
  auto first_kept = backups.end();
  for (std::size_t intact = 0; intact < keep && first_kept != backups.begin();) {
    auto chunks = find_backup_chunks(destination, *--first_kept);
    if (chunks) {
      needed.merge(*chunks);
      ++intact;
    } else if (intact == 0 || !is_backup_damage(chunks.error())) {
      return chunks.error();
    }
  }
  for (auto old = backups.begin(); old != first_kept; ++old) {
    if (auto erased = destination.erase(backup_heads_folder + old->name); !erased)
      return erased.error();
  }
  backups.erase(backups.begin(), first_kept);
  const auto erased =
      erase_other_chunks(destination, needed, backup_number_of(backups.back().name));
  if (!erased) return erased.error();
  return backups;
}

}  // namespace naru::broker
