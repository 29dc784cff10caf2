// broker/app/store/cluster_restore.cpp
#include "broker/app/store/cluster_restore.hpp"

#include <algorithm>
#include <random>

#include <nlohmann/json.hpp>

#include "broker/app/store/restored_store.hpp"
#include "broker/app/store/rollback.hpp"
#include "broker/auth/text_file.hpp"
#include "storage/kv/rocks_look.hpp"
#include "storage/tables/meta.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {

namespace {

using ManifestJson = nlohmann::ordered_json;

// A node's own rows that also hold for the new node. The first part provides them, but
// the history of the clock must fit the store time.
constexpr std::array restored_meta_keys{storage::rule_switches_key, storage::paused_sinks_key,
                                        storage::bridges_key, storage::bridge_filters_key,
                                        storage::clock_key};

// Each node has its own store time, and they are all converted to the one that is furthest on.
const BackupPart& leading_part(const ClusterManifest& manifest) {
  return *std::ranges::max_element(manifest.parts, {}, [](const BackupPart& each) {
    return std::pair{!each.lanes.empty(), each.store_time};
  });
}

storage::TimeRow common_time(const ClusterManifest& manifest) {
  return {leading_part(manifest).store_time, leading_part(manifest).taken_at};
}

// The checkpoint is copied first: that verifies it, and opening a store writes a lock file.
Result<void> merge_part(const std::filesystem::path& backup, const std::filesystem::path& scratch,
                        const ClusterManifest& manifest, const BackupPart& part,
                        RestoredStore& store) {
  auto step = backup_files::copy_files(backup / part.folder(), scratch, part.files);
  if (!step) return step;
  storage::RocksOptions options;
  options.directory = scratch;
  const auto rows = storage::RocksLook::open(options);
  if (!rows) return rows.error();
  for (const BytesView key : restored_meta_keys) {
    const auto row = (*rows)->get(storage::Family::meta, key);
    if (!row) return row.error();
    const BackupPart& provider =
        key == storage::clock_key ? leading_part(manifest) : manifest.parts.front();
    if (const Bytes value = row->value_or(""); !value.empty() && &part == &provider)
      store.put_meta(key, value);
  }
  if (&part == &manifest.parts.front()) {
    const auto copy = storage::read_definitions(**rows);
    if (!copy) return copy.error();
    // The single row is valid in every format.
    if (copy->is_stored) {
      store.put_meta(storage::definitions_key,
                     storage::encode_row(storage::single_row_of(copy->definitions)));
    }
  }
  // The checkpoints are moments apart, and count as simultaneous.
  RestoredStore::Source source{**rows, {}, {part.store_time, common_time(manifest).store}};
  for (const std::uint16_t lane : part.lanes) source.lanes.set(lane);
  return store.take_lanes(source);
}

Result<std::uint64_t> merge_parts(const std::filesystem::path& backup,
                                  const std::filesystem::path& directory,
                                  const ClusterManifest& manifest) {
  std::error_code error;
  if (std::filesystem::create_directories(directory, error))
    std::filesystem::permissions(directory, std::filesystem::perms::owner_all, error);
  if (error) return backup_files::fault(directory, error.message());
  auto store = RestoredStore::open(directory);
  if (!store) return store.error();
  for (const BackupPart& part : manifest.parts) {
    const std::filesystem::path scratch = directory.parent_path() / part.folder();
    const auto merged = merge_part(backup, scratch, manifest, part, *store);
    if (!merged) return merged.error();
    std::filesystem::remove_all(scratch, error);
  }
  // The new terms start from the start count. Session numbers contain the old ones.
  std::random_device device;
  const storage::NodeRow node{std::uint64_t{device()} << 32 | device() | 1, manifest.format,
                              manifest.term, false};
  store->put_meta(storage::node_key, storage::encode_row(node));
  store->put_meta(storage::time_key, storage::encode_row(common_time(manifest)));
  return store->hold_open_commands(common_time(manifest).wall);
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
  if (!is_whole || manifest.format < feature::cluster_backup.version) return std::nullopt;
  return manifest;
}

Bytes ClusterManifest::text() const {
  ManifestJson json{{"format", format}, {"version", version}, {"term", term}};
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
  for (const BackupPart& part : parts) {
    all.files += part.files.size();
    for (const backup_files::StoredFile& file : part.files) all.bytes += file.bytes;
  }
  return all;
}

Result<BackupFacts> restore_cluster(const std::string& backup, const std::string& data) {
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
        const auto held = merge_parts(from, store, manifest);
        if (!held) return held.error();
        facts.held_commands = *held;
        return mark_founder(data);
      });
  if (!restored) return restored.error();
  return facts;
}

}  // namespace naru::broker
