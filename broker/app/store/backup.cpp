#include "broker/app/store/backup.hpp"

#include <filesystem>
#include <fstream>
#include <optional>
#include <vector>

#include <nlohmann/json.hpp>

#include "broker/app/store/backup_files.hpp"
#include "broker/app/store/backup_firmware.hpp"
#include "broker/app/store/rollback.hpp"
#include "broker/config/config.hpp"
#include "broker/start/restored_store.hpp"
#include "storage/base/thread_priority.hpp"
#include "storage/tables/meta.hpp"

namespace naru::broker {

using namespace backup_files;  // NOLINT: they are the vocabulary of this file.

namespace {

using Json = nlohmann::ordered_json;

constexpr const char* manifest_name = "backup.json";
constexpr const char* store_folder = "store";
constexpr const char* cluster_name = "cluster";  // What the node belongs to; small, and checked by
                                                 // itself.

void count(BackupFacts& facts, const StoredFiles& files) {
  facts.files += files.size();
  for (const StoredFile& file : files) {
    facts.bytes += file.bytes;
    facts.unchecked += file.crc32c ? 0 : 1;
  }
}

Result<void> write_manifest(const fs::path& directory, const BackupFacts& facts,
                            const StoredFiles& files, const StoredFiles& firmware) {
  Json manifest;
  manifest["format"] = facts.format;
  manifest["node"] = facts.node;
  manifest["version"] = facts.version;
  manifest["taken_at"] = facts.taken_at;
  manifest["files"] = files;
  manifest["firmware"] = firmware;
  const fs::path path = directory / manifest_name;
  std::ofstream out{path};
  out << manifest.dump(1) << '\n';
  out.close();
  if (!out) return fault(path, "cannot be written; check the free disk space");
  return sync_path(path);
}

Result<void> copy_cluster(const fs::path& from, const fs::path& to) {
  std::error_code error;
  if (!fs::exists(from / cluster_name, error)) return {};
  fs::copy_file(from / cluster_name, to / cluster_name, error);
  if (error) return fault(to / cluster_name, error.message());
  return sync_path(to / cluster_name);
}

Result<void> fill(storage::RocksKv& store, const Config& config, const fs::path& partial,
                  BackupFacts& facts) {
  const auto copied = store.checkpoint(partial / store_folder);
  if (!copied) return copied;
  const auto verified = run_on_idle_thread([&] { return verify_copy(partial / store_folder); });
  if (!verified)
    return Error{Errc::corrupt,
                 "no backup was made, because it could not be restored: " + verified.error().text};
  auto files = list_files(partial / store_folder);
  if (!files) return files.error();
  const auto summed =
      run_on_idle_thread([&] { return add_checksums(partial / store_folder, *files); });
  if (!summed) return summed;
  count(facts, *files);
  const auto firmware = back_up_firmware(kept_firmware_directory(config), partial);
  if (!firmware) return firmware.error();
  count(facts, *firmware);
  const auto placed = copy_cluster(config.persistence_location, partial);
  if (!placed) return placed;
  const auto told = write_manifest(partial, facts, *files, *firmware);
  if (!told) return told;
  const auto synced = sync_path(partial / store_folder);
  if (!synced) return synced;
  return sync_path(partial);
}

// Nothing where it is not a manifest of ours.
std::optional<StoredFiles> read_manifest(const fs::path& path, BackupFacts& facts,
                                         StoredFiles& firmware) {
  std::ifstream in{path};
  const Json manifest = Json::parse(in, nullptr, false);
  StoredFiles files;
  try {
    facts.format = manifest.at("format").get<std::uint32_t>();
    facts.node = manifest.at("node").get<std::string>();
    facts.version = manifest.at("version").get<std::string>();
    facts.taken_at = manifest.at("taken_at").get<WallMillis>();
    manifest.at("files").get_to(files);
    firmware = manifest.value("firmware", StoredFiles{});
  } catch (const Json::exception&) {
    return std::nullopt;
  }
  return files;
}

}  // namespace

RestoreRecord BackupFacts::loss() const {
  if (!replayed) return {.from = taken_at, .undone_since = taken_at};
  // The gap can lie before decisions that were replayed.
  return {taken_at, 0, replayed->gap.empty() ? 0 : taken_at, replayed->gap};
}

Result<BackupFacts> take_backup(storage::RocksKv& store, const Config& config, BackupFacts facts) {
  const auto node = storage::next_incarnation(store, 0);  // Reads the node's row.
  if (!node) return node.error();
  facts.format = node->format;
  const auto partial = begin_backup(facts.directory);
  if (!partial) return partial.error();
  auto taken = fill(store, config, *partial, facts);
  if (taken) taken = rename_synced(*partial, facts.directory);
  if (taken) return facts;
  std::error_code error;
  fs::remove_all(*partial, error);  // It was made just now.
  return taken.error();
}

Result<std::unique_ptr<storage::RocksKv>> open_restored_store(const std::string& directory) {
  storage::RocksOptions options;
  options.directory = directory;
  return storage::RocksKv::open(options);
}

Result<void> copy_retained_messages(const storage::KvStore& from, const std::string& directory) {
  const auto store = open_restored_store(directory);
  if (!store) return store.error();
  return RestoredStore{**store}.take_all_retained({from, {}, {}});
}

Result<void> finish_restore(storage::KvStore& store, const std::string& data,
                            const RestoreTerms& terms, BackupFacts& facts) {
  const auto node = storage::next_incarnation(store, 0);  // Reads the node's row.
  if (!node) return node.error();
  facts.is_replica = node->has_raft_logs();
  if (facts.is_replica) return {};
  if (terms.replay) {
    auto replayed = terms.replay(store, facts.taken_at);
    if (!replayed) return replayed.error();
    facts.replayed = std::move(*replayed);
  }
  // A member cannot raise its format without its cluster.
  facts.holds_commands =
      terms.holds_commands &&
      (!facts.is_member || node->format_version() >= stored_since::command_holds);
  if (facts.holds_commands) {
    const auto held = hold_commands_of_node(store, facts.taken_at);
    if (!held) return held.error();
    facts.held_commands = *held;
  }
  return mark_rolled_back(data, facts.loss().encode());
}

Result<BackupFacts> restore_backup(const std::string& backup, const std::string& data,
                                   const RestoreTerms& terms) {
  const fs::path from{backup};
  const fs::path to{data};
  std::error_code error;
  BackupFacts facts;
  facts.directory = backup;
  if (fs::exists(from / cluster_manifest_name, error))
    return Error{Errc::invalid,
                 backup + " is the backup of a whole cluster; use naru cluster restore"};
  if (!fs::exists(from / manifest_name, error)) {
    if (error) return Error{Errc::invalid, "cannot read " + backup + ": " + error.message()};
    return Error{Errc::invalid, backup + " is not a backup: it has no backup.json"};
  }
  facts.is_member = fs::exists(from / cluster_name, error);
  StoredFiles firmware;
  const auto files = read_manifest(from / manifest_name, facts, firmware);
  if (!files) return Error{Errc::io, backup + "/backup.json cannot be read"};
  if (facts.format > format_version_max) {
    return Error{Errc::newer, backup + " has format " + std::to_string(facts.format) +
                                  ", written by release " + facts.version +
                                  "; restore it with that release"};
  }
  const auto restored = restore_into(data, [&](const fs::path& store) -> Result<void> {
    auto step = check_files(from / store_folder, *files);
    if (step) step = copy_files(from / store_folder, store, *files);
    if (step) step = copy_cluster(from, to);
    if (step) step = restore_firmware(from, firmware, to);
    if (!step) return step;
    const auto rows = open_restored_store(store);
    if (!rows) return rows.error();
    return finish_restore(**rows, data, terms, facts);
  });
  if (!restored) return restored.error();
  count(facts, *files);
  count(facts, firmware);
  return facts;
}

}  // namespace naru::broker
