// broker/firmware/directory_store.cpp
#include "broker/firmware/directory_store.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <utility>

namespace naru::broker {
namespace {

constexpr BytesView partial_suffix = ".part";

Error file_error(BytesView action, const Bytes& path, int number = errno) {
  return {number == ENOSPC ? Errc::no_space : Errc::io,
          "cannot " + Bytes{action} + " " + path + ": " + std::generic_category().message(number)};
}

Result<void> sync_directory_of(const std::filesystem::path& file) {
  const int fd = ::open(file.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int number = fd < 0 || ::fsync(fd) != 0 ? errno : 0;
  if (fd >= 0) ::close(fd);
  return number == 0 ? Result<void>{} : file_error("sync the directory of", file, number);
}

class FileUpload final : public FirmwareStore::Upload {
 public:
  FileUpload(int fd, Bytes path) : fd_(fd), path_(std::move(path)) {}
  ~FileUpload() override { ::close(fd_); }
  FileUpload(const FileUpload&) = delete;
  FileUpload& operator=(const FileUpload&) = delete;

  // Each part is synced, because a large backlog of writes would delay the syncs of MQTT.
  Result<void> append(BytesView part) override {
    while (!part.empty()) {
      const ssize_t written = ::write(fd_, part.data(), part.size());
      if (written < 0 && errno != EINTR) return file_error("write", path_);
      if (written > 0) part.remove_prefix(static_cast<std::size_t>(written));
    }
    if (::fdatasync(fd_) != 0) return file_error("sync", path_);
    ::posix_fadvise(fd_, 0, 0, POSIX_FADV_DONTNEED);
    return {};
  }
  Result<void> finish() override {
    if (::rename(partial().c_str(), path_.c_str()) != 0) return file_error("create", path_);
    is_renamed_ = true;
    return sync_directory_of(path_);
  }
  void abort() override { ::unlink((is_renamed_ ? path_ : partial()).c_str()); }

 private:
  Bytes partial() const { return path_ + Bytes{partial_suffix}; }

  const int fd_;
  const Bytes path_;
  bool is_renamed_ = false;  // Until it is set, a file at `path_` is not this upload's.
};

}  // namespace

Result<std::shared_ptr<DirectoryStore>> DirectoryStore::open(Bytes directory,
                                                             unsigned disk_percent) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return file_error("create the directory for firmware,", directory, error.value());
  if (auto synced = sync_directory_of(std::filesystem::absolute(directory, error)); !synced)
    return synced.error();
  // The operator may keep other files here.
  const Bytes own_suffix = Bytes{FirmwareStore::key_suffix}.append(partial_suffix);
  for (const auto& entry : std::filesystem::directory_iterator{directory, error}) {
    if (entry.path().string().ends_with(own_suffix)) std::filesystem::remove(entry, error);
  }
  return std::make_shared<DirectoryStore>(std::move(directory), disk_percent);
}

Result<std::shared_ptr<FirmwareStore::Upload>> DirectoryStore::begin(const Bytes& key,
                                                                     std::uint64_t size) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory_, error);
  if (error) return file_error("use", directory_, error.value());
  const std::uint64_t used = space.capacity - space.free;
  if (used + size > (used + space.available) / 100 * disk_percent_) {
    return Error{Errc::no_space, "the file would fill the disk beyond stream_disk_percent, " +
                                     std::to_string(disk_percent_) +
                                     " %; delete other files, or set firmware_directory"};
  }
  const Bytes path = path_of(key), partial = path + Bytes{partial_suffix};
  const int fd = ::open(partial.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640);
  if (fd < 0) return file_error("create", partial);
  // The reservation counts against a further upload. Not every file system can make it.
  ::fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(size));
  return std::shared_ptr<Upload>{std::make_shared<FileUpload>(fd, path)};
}

Result<void> DirectoryStore::erase(const Bytes& key) {
  if (::unlink(path_of(key).c_str()) == 0 || errno == ENOENT) return {};
  return file_error("delete", path_of(key));
}

Result<FirmwareStore::Location> DirectoryStore::locate(const Bytes& key, BytesView /*method*/) {
  return Location{path_of(key), {}};
}

Result<FileSizes> DirectoryStore::list() const {
  FileSizes files;
  std::error_code error;
  for (std::filesystem::directory_iterator at{directory_, error}, end; !error && at != end;
       at.increment(error)) {
    Bytes name = at->path().filename().string();
    std::error_code unreadable;
    const std::uint64_t size = at->file_size(unreadable);
    if (!unreadable && name.ends_with(key_suffix)) files.emplace(std::move(name), size);
  }
  if (error) return file_error("list the directory for firmware,", directory_, error.value());
  return files;
}

Result<Bytes> DirectoryStore::read(const Bytes& key, ByteRange range) const {
  const Bytes path = path_of(key);
  Bytes piece(range.end - range.first, '\0');
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return file_error("read", path);
  const ssize_t got = ::pread(fd, piece.data(), piece.size(), static_cast<off_t>(range.first));
  const int number = got < 0 ? errno : ENODATA;
  ::close(fd);
  if (std::cmp_not_equal(got, piece.size())) return file_error("read", path, number);
  return piece;
}

Result<void> DirectoryStore::rename(const Bytes& from, const Bytes& to) {
  const Bytes old_path = path_of(from), new_path = path_of(to);
  if (::rename(old_path.c_str(), new_path.c_str()) != 0) return file_error("create", new_path);
  return sync_directory_of(new_path);
}

}  // namespace naru::broker
