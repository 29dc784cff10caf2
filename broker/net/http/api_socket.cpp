// broker/net/http/api_socket.cpp
#include "broker/net/http/api_socket.hpp"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace naru::broker {
namespace {

Error path_error(Errc code, const std::string& path, const std::string& text) {
  return {code, "api socket " + path + ": " + text};
}

// Returns 0 if a process accepts connections at the address, or else the error of connect().
int try_connect(const sockaddr_un& address) {
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const int outcome = ::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address);
  const int error = outcome == 0 ? 0 : errno;
  ::close(fd);
  return error == EAGAIN ? 0 : error;  // EAGAIN: its backlog is full.
}

Result<void> remove_stale_socket(const std::string& path, const sockaddr_un& address) {
  struct stat found{};
  if (::lstat(path.c_str(), &found) != 0) {
    if (errno == ENOENT) return {};
    return path_error(Errc::io, path, std::strerror(errno));
  }
  if (!S_ISSOCK(found.st_mode)) {
    return path_error(Errc::refused, path,
                      "the path exists and is not a socket; move the file or change api_socket");
  }
  const int error = try_connect(address);
  if (error == 0) {
    return path_error(Errc::busy, path,
                      "another process is listening on it; stop that process or change api_socket");
  }
  if (error != ECONNREFUSED) return path_error(Errc::io, path, std::strerror(error));
  if (::unlink(path.c_str()) != 0) return path_error(Errc::io, path, std::strerror(errno));
  return {};
}

}  // namespace

Result<int> open_api_socket(const std::string& path) {
  sockaddr_un address{};
  if (path.empty() || path.size() >= sizeof address.sun_path) {
    return path_error(Errc::invalid, path,
                      "its path must have 1 to " + std::to_string(sizeof address.sun_path - 1) +
                          " bytes; choose a shorter one with api_socket");
  }
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, path.size());
  if (const auto removed = remove_stale_socket(path, address); !removed) return removed.error();
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  // No client can connect before listen(), so the mode is set in time.
  if (fd >= 0 && ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      ::chmod(path.c_str(), S_IRUSR | S_IWUSR) == 0 && ::listen(fd, SOMAXCONN) == 0) {
    return fd;
  }
  const std::string reason = std::strerror(errno);
  if (fd >= 0) ::close(fd);
  return path_error(Errc::io, path, reason + "; check that its directory is writable");
}

std::optional<uid_t> permitted_user(int connection) {
  ucred peer{};
  socklen_t size = sizeof peer;
  if (::getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0) return std::nullopt;
  if (peer.uid != ::geteuid() && peer.uid != 0) return std::nullopt;
  return peer.uid;
}

}  // namespace naru::broker
