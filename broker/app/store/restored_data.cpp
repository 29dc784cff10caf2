// broker/app/store/restored_data.cpp
#include "broker/app/store/restored_data.hpp"

#include <set>

#include "broker/app/store/backup_files.hpp"

namespace naru::broker {
namespace {

Result<void> move_aside(const std::filesystem::path& path) {
  std::error_code error;
  if (!std::filesystem::exists(path, error)) return {};
  const std::filesystem::path aside = path.parent_path() / "before-restore" / path.filename();
  std::filesystem::create_directory(aside.parent_path(), error);
  std::filesystem::remove_all(aside, error);  // Of an earlier restore.
  return backup_files::rename_synced(path, aside);
}

}  // namespace

Result<void> adopt_restored_data(const std::filesystem::path& data) {
  const std::filesystem::path restored = data / restored_data_name;
  std::error_code error;
  if (!std::filesystem::exists(restored, error)) return {};
  std::set<std::filesystem::path> names;
  for (const auto& entry : std::filesystem::directory_iterator{restored, error})
    names.insert(entry.path().filename());
  // An empty node that has waited for its cluster has this file, and restored data has none.
  Result<void> step = move_aside(data / "cluster");
  for (const std::filesystem::path& name : names) {
    if (step) step = move_aside(data / name);
    if (step) step = backup_files::rename_synced(restored / name, data / name);
  }
  if (!step) return step;
  if (!error) std::filesystem::remove(restored, error);
  return error ? backup_files::fault(restored, error.message()) : backup_files::sync_path(data);
}

}  // namespace naru::broker
