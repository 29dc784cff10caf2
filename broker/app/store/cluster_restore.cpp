// broker/app/store/cluster_restore.cpp
#include "broker/app/store/cluster_restore.hpp"

#include <algorithm>
#include <random>

#include <nlohmann/json.hpp>

#include "broker/app/store/backup_firmware.hpp"
#include "broker/app/store/rollback.hpp"
#include "broker/auth/text_file.hpp"
#include "storage/kv/rocks_look.hpp"
#include "storage/tables/meta.hpp"

namespace naru::broker {

namespace {

using ManifestJson = nlohmann::ordered_json;

// The checkpoint is copied first: that verifies it, and opening a store writes a lock file.
Result<void> merge_part(const std::filesystem::path& backup, const std::filesystem::path& scratch,
                        const BackupPart& part, std::size_t index, ClusterMerge& merge) {
  auto step = backup_files::copy_files(backup / part.folder(), scratch, part.files);
  if (!step) return step;
  storage::RocksOptions options;
  options.directory = scratch;
  const auto rows = storage::RocksLook::open(options);
  if (!rows) return rows.error();
  return merge.take(index, **rows);
}

// Returns the new store.
Result<std::unique_ptr<storage::RocksKv>> merge_parts(const std::filesystem::path& backup,
                                                      const std::filesystem::path& directory,
                                                      const ClusterManifest& manifest) {
  std::error_code error;
  if (std::filesystem::create_directories(directory, error))
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  if (error) return backup_files::fault(directory, error.message());
  auto store = open_restored_store(directory);
  if (!store) return store;
  ClusterMerge merge{**store, {manifest.parts.begin(), manifest.parts.end()}};
  for (std::size_t index = 0; index < manifest.parts.size(); ++index) {
    const BackupPart& part = manifest.parts[index];
    const std::filesystem::path scratch = directory.parent_path() / part.folder();
    const auto merged = merge_part(backup, scratch, part, index, merge);
    if (!merged) return merged.error();
    std::filesystem::remove_all(scratch, error);
  }
  // The new terms start from the start count. Session numbers contain the old ones.
  std::random_device device;
  const storage::NodeRow node{std::uint64_t{device()} << 32 | device() | 1, manifest.format,
                              manifest.term, false};
  if (const auto finished = merge.finish(node); !finished) return finished.error();
  return store;
}

}  // namespace

std::optional<ClusterManifest> ClusterManifest::parse(BytesView text) {
  const ManifestJson json = ManifestJson::parse(text, nullptr, false);
  ClusterManifest manifest;
  std::vector<std::uint16_t> lanes;
  try {
    json.at("format").get_to(manifest.format);
    json.at("version").get_to(manifest.version);
    json.at("term").get_to(manifest.term);
    if (json.contains("replicated")) manifest.is_replicated = json.at("replicated").get<bool>();
    manifest.firmware = json.value("firmware", backup_files::StoredFiles{});
    for (const ManifestJson& each : json.at("parts")) {
      BackupPart& part = manifest.parts.emplace_back();
      each.at("node").get_to(part.node);
      each.at("store_time").get_to(part.store_time);
      each.at("taken_at").get_to(part.taken_at);
      each.at("lanes").get_to(part.lanes);
      each.at("files").get_to(part.files);
      lanes.insert(lanes.end(), part.lanes.begin(), part.lanes.end());
    }
  } catch (const ManifestJson::exception&) {
    return std::nullopt;
  }
  std::ranges::sort(lanes);
  const bool is_whole = lanes.size() == cluster::lane_count && lanes.back() < cluster::lane_count &&
                        std::ranges::adjacent_find(lanes) == lanes.end();
  if (!is_whole || manifest.format < stored_since::cluster_backups) return std::nullopt;
  return manifest;
}

Bytes ClusterManifest::text() const {
  ManifestJson json{{"format", format}, {"version", version}, {"term", term}};
  if (is_replicated) json["replicated"] = *is_replicated;
  json["firmware"] = firmware;
  for (const BackupPart& part : parts) {
    json["parts"].push_back({{"node", part.node},
                             {"store_time", part.store_time},
                             {"taken_at", part.taken_at},
                             {"lanes", part.lanes},
                             {"files", part.files}});
  }
  return json.dump() + '\n';
}

BackupFacts ClusterManifest::facts(const std::string& directory) const {
  BackupFacts all{directory, {}, version, parts.front().taken_at, format};
  all.is_cluster = true;
  all.was_replicated = is_replicated;
  const auto add_files = [&all](const backup_files::StoredFiles& files) {
    all.files += files.size();
    for (const backup_files::StoredFile& file : files) all.bytes += file.bytes;
  };
  for (const BackupPart& part : parts) add_files(part.files);
  add_files(firmware);
  return all;
}

Result<BackupFacts> restore_cluster(const std::string& backup, const std::string& data,
                                    const RestoreTerms& terms) {
  constexpr std::size_t manifest_bytes_max = std::size_t{64} << 20;
  const std::filesystem::path from{backup};
  const auto text = read_text(from / cluster_manifest_name, manifest_bytes_max);
  if (!text) {
    std::error_code ignored;
    const bool is_of_node = std::filesystem::exists(from / "backup.json", ignored);
    return Error{Errc::invalid,
                 is_of_node ? backup + " is the backup of one node; use naru store restore"
                            : (from / cluster_manifest_name).string() + ": " + text.error().text};
  }
  const std::optional<ClusterManifest> parsed = ClusterManifest::parse(*text);
  if (!parsed) return backup_files::fault(from / cluster_manifest_name, "is damaged");
  const ClusterManifest& manifest = *parsed;
  if (manifest.format > format_version_max)
    return Error{Errc::newer, backup + " was written by release " + manifest.version +
                                  "; restore it with that release"};
  for (const BackupPart& part : manifest.parts) {
    if (const auto whole = backup_files::check_files(from / part.folder(), part.files); !whole)
      return whole.error();
  }
  BackupFacts facts = manifest.facts(backup);
  const auto restored =
      backup_files::restore_into(data, [&](const std::filesystem::path& store) -> Result<void> {
        const auto rows = merge_parts(from, store, manifest);
        if (!rows) return rows.error();
        auto step = restore_firmware(from, manifest.firmware, data);
        if (step) step = finish_restore(**rows, data, terms, facts);
        return step ? mark_founder(data) : step;
      });
  if (!restored) return restored.error();
  return facts;
}

}  // namespace naru::broker
