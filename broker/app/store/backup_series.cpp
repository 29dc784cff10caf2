// broker/app/store/backup_series.cpp
#include "broker/app/store/backup_series.hpp"

#include <algorithm>
#include <fstream>
#include <optional>

#include <nlohmann/json.hpp>

#include "broker/app/store/backup.hpp"
#include "broker/app/store/backup_files.hpp"
#include "broker/text/format_utc.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {

namespace {

constexpr const char* series_marker = "series.json";

// Returns the time of the backup, or nothing if it does not belong to the series.
std::optional<WallMillis> read_series_marker(const std::filesystem::path& path,
                                             const std::string& series) {
  namespace files = std::filesystem;
  std::error_code error;
  const std::string name = path.filename().string();
  if (!name.starts_with(series) || !files::is_directory(files::symlink_status(path, error)))
    return std::nullopt;
  const bool has_manifest = files::exists(path / "backup.json", error) ||
                            files::exists(path / cluster_manifest_name, error);
  if (!has_manifest || !files::is_regular_file(path / series_marker, error)) return std::nullopt;
  std::ifstream in{path / series_marker};
  const auto marker = nlohmann::ordered_json::parse(in, nullptr, false);
  try {
    if (marker.at("series").get<std::string>() != series) return std::nullopt;
    if (marker.at("name").get<std::string>() != name) return std::nullopt;
    return marker.at("taken_at").get<WallMillis>();
  } catch (const nlohmann::ordered_json::exception&) {
    return std::nullopt;
  }
}

// The name goes first, so that an interrupted deletion leaves nothing that looks like a backup.
Result<void> delete_series_member(const std::filesystem::path& path) {
  const std::filesystem::path doomed = path.string() + ".deleting";
  if (auto renamed = backup_files::rename_synced(path, doomed); !renamed) return renamed;
  std::error_code error;
  std::filesystem::remove_all(doomed, error);
  if (error) return backup_files::fault(doomed, error.message());
  return {};
}

}  // namespace

BackupSeries BackupSeries::of_node(const std::string& directory, const std::string& node_id) {
  return {directory, "node-" + node_id};
}

BackupSeries BackupSeries::of_cluster(const std::string& directory,
                                      const std::string& cluster_name) {
  std::string name = "cluster-" + cluster_name;
  std::ranges::replace_if(
      name, [](char each) { return each == '/' || each <= ' ' || each > '~'; }, '_');
  return {directory, std::move(name)};
}

std::filesystem::path BackupSeries::next_path(WallMillis now) const {
  const std::string millis = std::to_string(1000 + now % 1000).substr(1);
  return directory_ / (name_ + format_utc("-%Y%m%dT%H%M%S.", now) + millis + 'Z');
}

Result<std::vector<BackupSeries::Member>> BackupSeries::list() const {
  std::vector<Member> members;
  std::error_code error;
  std::filesystem::directory_iterator at{directory_, error};
  for (; !error && at != std::filesystem::directory_iterator{}; at.increment(error)) {
    if (const auto taken_at = read_series_marker(at->path(), name_))
      members.push_back({at->path(), *taken_at});
  }
  if (error) return backup_files::fault(directory_, error.message());
  std::ranges::sort(members, std::greater<>{}, &Member::taken_at);
  return members;
}

Result<std::vector<std::string>> BackupSeries::add(const Member& taken, std::size_t keep) const {
  const nlohmann::ordered_json marker{
      {"series", name_}, {"name", taken.path.filename().string()}, {"taken_at", taken.taken_at}};
  // It is listed without the new one, which must stay even if the clock was set back.
  const auto others = list();
  if (!others) return others.error();
  const auto marked = storage::write_synced_file(taken.path / series_marker, marker.dump() + '\n');
  if (!marked) return marked.error();
  std::vector<std::string> deleted;
  for (std::size_t count = others->size(); count >= keep && count != 0; --count) {
    const std::filesystem::path& oldest = (*others)[count - 1].path;
    if (const auto gone = delete_series_member(oldest); !gone) return gone.error();
    deleted.push_back(oldest.string());
  }
  return deleted;
}

}  // namespace naru::broker
