// broker/app/store/backup_files.cpp
#include "broker/app/store/backup_files.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>

#include <nlohmann/json.hpp>

#include "broker/app/store/rollback.hpp"
#include "storage/base/crc32c.hpp"
#include "storage/kv/rocks_look.hpp"

namespace naru::broker::backup_files {

namespace {

// Reads a file to its end and gives its checksum; visit(BytesView) gets the bytes and may fail.
template <class Visitor>
Result<std::uint32_t> checksum_of(const fs::path& path, Visitor&& visit) {
  std::ifstream in{path, std::ios::binary};
  std::string block(std::size_t{256} << 10, '\0');
  std::uint32_t sum = 0;
  while (in) {
    in.read(block.data(), static_cast<std::streamsize>(block.size()));
    const BytesView bytes{block.data(), static_cast<std::size_t>(in.gcount())};
    sum = crc32c(bytes, sum);
    const Result<void> visited = visit(bytes);
    if (!visited) return visited.error();
  }
  if (!in.eof()) return fault(path, "cannot be read");
  return sum;
}

// The bytes that are written are those that were verified.
Result<void> copy_file(const fs::path& from, const fs::path& to, const StoredFile& file) {
  std::ofstream out{to, std::ios::binary};
  const auto sum = checksum_of(from, [&](BytesView bytes) -> Result<void> {
    if (out.write(bytes.data(), static_cast<std::streamsize>(bytes.size()))) return {};
    return fault(to, "cannot be written; check the free disk space");
  });
  if (!sum) return sum.error();
  out.close();
  if (!out) return fault(to, "cannot be written; check the free disk space");
  if (file.crc32c && *file.crc32c != *sum) {
    return fault(from, "does not match its checksum in the manifest; the backup is damaged");
  }
  return sync_path(to);
}

// The root of a new ext4 volume has lost+found.
std::vector<fs::path> contents_of(const fs::path& directory, std::error_code& error) {
  std::vector<fs::path> contents;
  for (const fs::directory_entry& each : fs::directory_iterator{directory, error}) {
    if (each.path().filename() != "lost+found") contents.push_back(each.path());
  }
  return contents;
}

}  // namespace

void to_json(nlohmann::ordered_json& json, const StoredFile& file) {
  json = {{"name", file.name}, {"bytes", file.bytes}};
  if (file.crc32c) json["crc32c"] = *file.crc32c;
}

void from_json(const nlohmann::ordered_json& json, StoredFile& file) {
  json.at("name").get_to(file.name);
  json.at("bytes").get_to(file.bytes);
  if (json.contains("crc32c")) file.crc32c = json.at("crc32c").get<std::uint32_t>();
}

Error fault(const fs::path& path, const std::string& text) {
  return {Errc::io, path.string() + ": " + text};
}

Result<void> rename_synced(const fs::path& from, const fs::path& to) {
  std::error_code error;
  fs::rename(from, to, error);
  if (error) return fault(to, error.message());
  return sync_path(to.parent_path());
}

// What is in the store's directory is flat: RocksDB makes no directories.
Result<StoredFiles> list_files(const fs::path& directory) {
  StoredFiles files;
  std::error_code error;
  for (fs::directory_iterator at{directory, error}, end; !error && at != end; at.increment(error)) {
    const std::uintmax_t bytes = at->file_size(error);
    if (error) break;
    files.push_back({at->path().filename().string(), bytes, {}});
  }
  if (error) return fault(directory, error.message());
  return files;
}

// Nothing in a checkpoint changes any more, so that may take its time.
Result<void> add_checksums(const fs::path& directory, StoredFiles& files) {
  for (StoredFile& file : files) {
    const auto sum = checksum_of(directory / file.name, [](BytesView) { return Result<void>{}; });
    if (!sum) return sum.error();
    file.crc32c = *sum;
  }
  return {};
}

Result<void> check_files(const fs::path& store, const StoredFiles& files) {
  for (const StoredFile& file : files) {
    if (file.name.empty() || fs::path{file.name}.filename() != file.name) {
      return fault(store, "'" + file.name + "' is not a valid file name");
    }
    std::error_code error;
    const std::uintmax_t bytes = fs::file_size(store / file.name, error);
    if (error) return fault(store / file.name, error.message() + "; the backup is incomplete");
    if (bytes != file.bytes) {
      return fault(store / file.name, "has " + std::to_string(bytes) + " bytes, not " +
                                          std::to_string(file.bytes) +
                                          "; the backup is incomplete");
    }
  }
  return {};
}

Result<void> copy_files(const fs::path& from, const fs::path& to, const StoredFiles& files) {
  std::error_code error;
  if (fs::create_directories(to, error)) fs::permissions(to, fs::perms::owner_all, error);
  if (error) return fault(to, error.message());
  for (const StoredFile& file : files) {
    const auto copied = copy_file(from / file.name, to / file.name, file);
    if (!copied) return copied;
  }
  return sync_path(to);
}

Result<fs::path> begin_backup(const std::string& directory) {
  const fs::path whole{directory};
  fs::path partial{directory + ".partial"};
  if (!whole.is_absolute() || !whole.has_filename())
    return Error{Errc::invalid, "the backup directory must be an absolute path"};
  std::error_code error;
  for (const fs::path& path : {whole, partial}) {
    if (fs::exists(path, error))
      return Error{Errc::refused, path.string() + " already exists; choose a new directory"};
  }
  if (fs::create_directory(partial, error)) fs::permissions(partial, fs::perms::owner_all, error);
  if (error)
    return fault(partial,
                 error.message() + "; create the parent directory and make it writable by narud");
  return partial;
}

Result<void> restore_into(const std::string& data,
                          const std::function<Result<void>(const fs::path&)>& fill) {
  const fs::path to{data};
  std::error_code error;
  if (fs::exists(to, error) && (!contents_of(to, error).empty() || error)) {
    return Error{Errc::refused, data + " is not empty; restore into an empty directory"};
  }
  auto restored = fill(to / "store.partial");
  if (restored) restored = mark_rolled_back(data);
  if (restored) restored = rename_synced(to / "store.partial", to / "store");
  if (restored) return restored;
  for (const fs::path& made : contents_of(to, error)) fs::remove_all(made, error);
  return restored;
}

// Reads every row, as a restore does. The checksums of the files only show that they arrived whole.
Result<void> verify_copy(const std::filesystem::path& directory) {
  storage::RocksOptions options;
  options.directory = directory;
  std::error_code ignored;
  const bool had_lock = std::filesystem::exists(directory / "LOCK", ignored);
  const auto store = storage::RocksLook::open(options);
  if (!store) return store.error();
  if (!had_lock) std::filesystem::remove(directory / "LOCK", ignored);
  for (std::size_t family = 0; family < storage::family_count_with_log; ++family) {
    const auto rows = (*store)->scan(static_cast<storage::Family>(family), {}, {});
    while (rows->valid()) rows->next();
    if (auto status = rows->status(); !status) return status;
  }
  return {};
}

}  // namespace naru::broker::backup_files
