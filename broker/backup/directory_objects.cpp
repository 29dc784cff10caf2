// broker/backup/directory_objects.cpp
//
// An ObjectStore with a file for each object. It never creates its own directory, which may be the
// mount point of a disk that is missing.
#include <filesystem>
#include <fstream>

#include "broker/backup/object_store.hpp"
#include "storage/kv/synced_file.hpp"

namespace naru::broker {
namespace {

class DirectoryObjects final : public ObjectStore {
 public:
  explicit DirectoryObjects(std::filesystem::path root) : root_(std::move(root)) {}

  Result<void> put(const Bytes& name, BytesView content) override {
    std::filesystem::path folder = root_;
    for (const std::filesystem::path& part : std::filesystem::path{name}.parent_path()) {
      const std::filesystem::path parent = std::exchange(folder, folder / part);
      std::error_code error;
      const bool is_new = std::filesystem::create_directory(folder, error);
      if (error) return fault(parent, error);
      if (auto synced = is_new ? storage::sync_path(parent) : Result<void>{}; !synced)
        return synced;
    }
    return storage::write_synced_file(root_ / name, content, 0600);
  }

  Result<Bytes> get(const Bytes& name) override {
    constexpr std::uintmax_t file_bytes_max = std::uintmax_t{16} << 20;
    std::error_code error;
    const std::uintmax_t size = std::filesystem::file_size(root_ / name, error);
    if (error == std::errc::no_such_file_or_directory)
      return Error{Errc::not_found, name + " is missing"};
    if (error) return fault(root_ / name, error);
    Bytes content(static_cast<std::size_t>(std::min(size, file_bytes_max)), '\0');
    std::ifstream in{root_ / name, std::ios::binary};
    if (in.read(content.data(), std::ssize(content))) return content;
    return fault(root_ / name, {errno, std::generic_category()});
  }

  Result<std::vector<Bytes>> list(const Bytes& folder) override {
    std::vector<Bytes> names;
    std::error_code error;
    const bool has_root = std::filesystem::is_directory(root_, error);
    std::filesystem::directory_iterator at{root_ / folder, error};
    if (has_root && error == std::errc::no_such_file_or_directory) return names;
    for (; !error && at != std::filesystem::directory_iterator{}; at.increment(error)) {
      if (at->path().extension() != storage::draft_suffix) names.push_back(at->path().filename());
    }
    if (error) return fault(root_ / folder, error);
    return names;
  }

  Result<void> erase(const Bytes& name) override {
    std::error_code error;
    std::filesystem::remove(root_ / name, error);
    return error ? fault(root_ / name, error) : Result<void>{};
  }

 private:
  static Error fault(const std::filesystem::path& path, const std::error_code& error) {
    return {Errc::io, path.string() + ": " + error.message()};
  }

  const std::filesystem::path root_;
};

}  // namespace

std::unique_ptr<ObjectStore> open_directory_objects(const Bytes& directory) {
  return std::make_unique<DirectoryObjects>(directory);
}

}  // namespace naru::broker
