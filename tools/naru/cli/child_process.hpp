// tools/naru/cli/child_process.hpp
//
// Finds and starts the programs that are installed with naru.
//
// Edge: processes. Lives on the one thread of naru.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <sys/types.h>

#include "storage/base/result.hpp"

namespace naru::tools {

// A program's path, and then its arguments.
using CommandLine = std::vector<std::string>;

// Returns the path of a program that is beside naru, or in ../lib/naru.
Result<std::filesystem::path> find_own_program(const std::string& name);

struct ProgramResult {
  std::string output;
  bool has_succeeded = false;  // It exited with status 0.
};

// Runs the program to its end, and collects its standard output.
Result<ProgramResult> run_program(const CommandLine& words);

// A program in the background. The destructor stops it, unless leave_running() was called.
class ChildProcess {
 public:
  enum class Terminal : unsigned char {
    shared,    // Ctrl-C and a closed terminal reach the program.
    detached,  // It has a session of its own.
  };

  // Appends the program's standard output and standard error to `log`.
  static Result<ChildProcess> start(const CommandLine& words, const std::filesystem::path& log,
                                    Terminal terminal);

  ChildProcess(ChildProcess&& other) noexcept;
  ChildProcess& operator=(ChildProcess&&) = delete;
  ~ChildProcess();

  pid_t pid() const { return pid_; }
  bool is_running();
  // Sends SIGTERM, and SIGKILL after 20 seconds. Returns true if the exit status was 0.
  bool stop();
  void leave_running() { is_owned_ = false; }

 private:
  explicit ChildProcess(pid_t pid) : pid_(pid) {}

  pid_t pid_;
  bool is_owned_ = true;  // Cleared when the process has ended, or is left running.
  bool has_succeeded_ = false;
};

}  // namespace naru::tools
