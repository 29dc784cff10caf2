#include "broker/app/cluster/cluster_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

#include "storage/base/archive.hpp"

namespace naru::broker {

namespace {

std::string path_in(const std::string& directory) { return directory + "/cluster"; }

Error failure(const std::string& path, const char* what = "write") {
  return {Errc::io, std::string{"cannot "} + what + " " + path + ": " + std::strerror(errno)};
}

// True: what was written to it is on the disk.
bool sync_and_close(int fd) {
  const bool synced = ::fsync(fd) == 0;
  return ::close(fd) == 0 && synced;
}

}  // namespace

Result<ClusterRow> read_cluster_row(const std::string& directory) {
  const std::string path = path_in(directory);
  std::ifstream file{path, std::ios::binary};
  ClusterRow row;
  if (!file.is_open() && errno == ENOENT) return row;
  if (!file.is_open()) return failure(path, "read");
  const Bytes bytes{std::istreambuf_iterator<char>{file}, {}};
  if (!decode_fields(bytes, row)) {
    return Error{Errc::corrupt,
                 path +
                     " is damaged, so this node cannot identify its cluster. Restore a backup, or "
                     "remove the whole data directory to join as a new node"};
  }
  if (row.format < 1 || row.format > 2)
    return Error{Errc::newer, path + " was written by a later release"};
  return row;
}

Result<void> write_cluster_row(const std::string& directory, const ClusterRow& row) {
  const std::string path = path_in(directory), draft = path + ".new";
  Bytes bytes;
  encode_fields(row, bytes);
  const int fd = ::open(draft.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
  if (fd < 0) return failure(draft);
  const bool written =
      ::write(fd, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size());
  if (!sync_and_close(fd) || !written) return failure(draft);
  if (::rename(draft.c_str(), path.c_str()) != 0) return failure(path);
  const int folder = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0 || !sync_and_close(folder)) return failure(directory);
  return {};
}

}  // namespace naru::broker
