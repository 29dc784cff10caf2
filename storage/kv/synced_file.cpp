#include "storage/kv/synced_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

namespace naru::storage {

namespace {

// Writes the content, syncs and closes. Returns false with errno set.
bool write_and_sync(int fd, BytesView content) {
  if (fd < 0) return false;
  while (!content.empty()) {
    const ssize_t written = ::write(fd, content.data(), content.size());
    if (written < 0) break;
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  const bool is_synced = content.empty() && ::fsync(fd) == 0;
  const int error = errno;
  ::close(fd);
  errno = error;
  return is_synced;
}

}  // namespace

Result<void> sync_path(const std::string& path) {
  if (write_and_sync(::open(path.c_str(), O_RDONLY | O_CLOEXEC), {})) return {};
  return Error{Errc::io, "cannot sync " + path + ": " + std::strerror(errno)};
}

Result<void> write_synced_file(const std::string& path, BytesView content, unsigned mode) {
  const std::string draft = path + draft_suffix;
  const std::filesystem::path directory = std::filesystem::path{path}.parent_path() / ".";
  constexpr int create = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC;
  if (write_and_sync(::open(draft.c_str(), create, mode), content) &&
      ::rename(draft.c_str(), path.c_str()) == 0 &&
      write_and_sync(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC), {})) {
    return {};
  }
  const int error = errno;
  ::unlink(draft.c_str());
  return Error{error == ENOSPC ? Errc::no_space : Errc::io,
               "cannot write " + path + ": " + std::strerror(error)};
}

// The next write truncates this draft.
void reserve_next_write(const std::string& path, std::size_t bytes) {
  constexpr off_t page = 4'096;
  const int fd = ::open((path + draft_suffix).c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
  if (fd < 0) return;
  auto size = static_cast<off_t>(bytes);
  while (size > 0 && ::posix_fallocate(fd, 0, size) == ENOSPC) size -= page;
  ::close(fd);
}

}  // namespace naru::storage
