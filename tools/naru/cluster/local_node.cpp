// tools/naru/cluster/local_node.cpp
#include "tools/naru/cluster/local_node.hpp"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <sys/un.h>
#include <unistd.h>

#include "broker/app/cluster/restart_signal.hpp"

namespace naru::tools {
namespace {

Result<ucred> find_socket_owner(const std::string& path) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  ucred owner{};
  socklen_t size = sizeof owner;
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const bool is_found =
      fd >= 0 && ::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
      ::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &owner, &size) == 0;
  const int error = errno;
  if (fd >= 0) ::close(fd);
  if (is_found) return owner;
  return Error{Errc::unavailable, "narud does not answer on " + path + ": " + std::strerror(error) +
                                      "; start it, and run this command as root"};
}

}  // namespace

std::string list_errors(const std::vector<broker::Problem>& problems) {
  std::string text;
  for (const broker::Problem& problem : problems) {
    if (problem.kind == broker::Problem::Kind::error) text.append("\n").append(to_string(problem));
  }
  return text;
}

Result<LocalNode> LocalNode::open(const std::string& socket, const std::string& config_file) {
  broker::ConfigOutcome loaded = broker::load_config(config_file);
  if (!loaded.ok()) {
    return Error{Errc::invalid,
                 "cannot use narud's configuration; run this command as root, and name another "
                 "file with --config" +
                     list_errors(loaded.problems)};
  }
  std::string path = socket.empty() ? read_variable("NARU_SOCKET") : socket;
  if (path.empty()) path = loaded.config.api_socket;
  const auto process = find_socket_owner(path);
  if (!process) return process.error();
  return LocalNode{config_file, std::move(loaded.config), ControlClient::open_socket(path),
                   *process};
}

NodeState LocalNode::probe() {
  using enum NodeState::Kind;
  auto store = api_.get("/v1/store");
  if (!store) return {store.error().code == Errc::busy ? waiting : silent, store.error().text};
  auto status = api_.get("/v1/status");
  if (!status) return {silent, status.error().text};
  const NodeState::Kind kind = status->contains("cluster") ? member : alone;
  return {kind, {}, std::move(*store), std::move(*status)};
}

Result<void> LocalNode::restart() const {
  // The id is 0 for a process in another PID namespace.
  if (process_.pid > 0 && ::kill(process_.pid, broker::restart_signal()) == 0) return {};
  return Error{Errc::refused,
               "cannot restart narud; run this command as root, and in narud's container if it "
               "has one"};
}

bool LocalNode::has_exited() const {
  // Unlike kill(), this also notices a process that its parent has not reaped.
  std::error_code error;
  const auto program =
      std::filesystem::read_symlink("/proc/" + std::to_string(process_.pid) + "/exe", error);
  return program.empty() && error == std::errc::no_such_file_or_directory;
}

}  // namespace naru::tools
