// tools/naru/cli/child_process.cpp
#include "tools/naru/cli/child_process.hpp"

#include <array>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <thread>
#include <utility>

#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "storage/base/clock.hpp"

namespace naru::tools {
namespace {

constexpr Seconds child_stop_time{20};

enum class ChildOutput : unsigned char { standard, standard_and_errors };

// The child writes to the descriptor `output`.
Result<pid_t> spawn_child(const CommandLine& words, int output, ChildOutput redirected,
                          ChildProcess::Terminal terminal) {
  std::vector<char*> arguments;
  arguments.reserve(words.size() + 1);
  for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);

  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  if (redirected == ChildOutput::standard_and_errors)
    ::posix_spawn_file_actions_adddup2(&actions, output, STDERR_FILENO);
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  if (terminal == ChildProcess::Terminal::detached) {
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    ::posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  }
  pid_t child = 0;
  const int failure =
      ::posix_spawn(&child, arguments[0], &actions, &attributes, arguments.data(), environ);
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&actions);
  if (failure == 0) return child;
  return Error{Errc::io, "cannot start " + words[0] + ": " + std::strerror(failure)};
}

bool is_success(int status) { return WIFEXITED(status) && WEXITSTATUS(status) == 0; }

}  // namespace

Result<std::filesystem::path> find_own_program(const std::string& name) {
  // In the release archive, /proc/self/exe is the bundled loader. See tools/launcher.
  const char* const launcher = std::getenv("NARU_LAUNCHER");
  std::error_code error;
  const std::filesystem::path self =
      launcher != nullptr ? launcher : std::filesystem::read_symlink("/proc/self/exe", error);
  const std::filesystem::path apart = (self.parent_path() / "../lib/naru").lexically_normal();
  for (const std::filesystem::path& path : {self.parent_path() / name, apart / name}) {
    if (::access(path.c_str(), X_OK) == 0) return path;
  }
  return Error{Errc::not_found, name + " was not found next to naru or in " + apart.string() +
                                    "; install the naru package, or build it"};
}

Result<ProgramResult> run_program(const CommandLine& words) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return Error{Errc::io, "cannot create a pipe"};
  const auto child =
      spawn_child(words, ends[1], ChildOutput::standard, ChildProcess::Terminal::shared);
  ::close(ends[1]);
  ProgramResult result;
  std::array<char, 4096> buffer{};
  for (ssize_t size = 0; (size = ::read(ends[0], buffer.data(), buffer.size())) > 0;)
    result.output.append(buffer.data(), static_cast<std::size_t>(size));
  ::close(ends[0]);
  if (!child) return child.error();
  int status = 0;
  result.has_succeeded = ::waitpid(*child, &status, 0) == *child && is_success(status);
  return result;
}

Result<ChildProcess> ChildProcess::start(const CommandLine& words, const std::filesystem::path& log,
                                         Terminal terminal) {
  const int output = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0666);
  if (output < 0)
    return Error{Errc::io, "cannot write " + log.string() + ": " + std::strerror(errno)};
  const auto child = spawn_child(words, output, ChildOutput::standard_and_errors, terminal);
  ::close(output);
  if (!child) return child.error();
  return ChildProcess{*child};
}

ChildProcess::ChildProcess(ChildProcess&& other) noexcept
    : pid_(other.pid_),
      is_owned_(std::exchange(other.is_owned_, false)),
      has_succeeded_(other.has_succeeded_) {}

ChildProcess::~ChildProcess() { stop(); }

bool ChildProcess::is_running() {
  if (!is_owned_) return false;
  int status = 0;
  const pid_t ended = ::waitpid(pid_, &status, WNOHANG);
  is_owned_ = ended == 0;
  has_succeeded_ = ended == pid_ && is_success(status);
  return is_owned_;
}

bool ChildProcess::stop() {
  if (is_running()) ::kill(pid_, SIGTERM);
  const Instant deadline = SystemClock{}.now() + child_stop_time;
  while (is_running()) {
    if (SystemClock{}.now() >= deadline) ::kill(pid_, SIGKILL);
    std::this_thread::sleep_for(Millis{20});
  }
  return has_succeeded_;
}

}  // namespace naru::tools
