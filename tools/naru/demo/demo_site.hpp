// tools/naru/demo/demo_site.hpp
//
// DemoSite is the broker and the simulated fleet of `naru demo`. It uses those that already run on
// its data directory, and starts the others. Its destructor stops the processes that it has
// started, unless leave_running() was called.
//
// Edge: processes, files and the broker's control socket. Lives on the one thread of naru.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>

#include "tools/naru/cli/child_process.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/stop_signal.hpp"

namespace naru::tools {

// Prints each line of the text, indented below the heading of the current step.
void print_indented(std::string_view text);

// Calls `is_done` until it returns true or an error. Fails with `late` after `limit`.
// After catch_stop_signals(), a signal fails it too, so that the processes are stopped in order.
Result<void> wait_until(Seconds limit, const std::string& late,
                        const std::function<Result<bool>()>& is_done);

class DemoSite {
 public:
  // REQUIRES: `data` is an absolute path of a directory, and `control` uses socket_in(data).
  DemoSite(std::filesystem::path data, std::filesystem::path naru, ControlClient control,
           ChildProcess::Terminal terminal);

  static std::string socket_in(const std::filesystem::path& data) { return data / "naru.sock"; }

  Result<void> start_broker();
  // Returns the number of cars that drive. Without `recordings`, the drives are generated.
  Result<std::size_t> start_fleet(std::size_t vehicles, const std::string& recordings);
  // Fails with the end of its log if a process of this run has exited.
  Result<void> check_processes();
  // Stops the processes of this run. Fails unless each exits with status 0.
  Result<void> stop();
  void leave_running();

  // Runs a command of naru against this broker, and returns its output.
  Result<std::string> run_naru(const CommandLine& arguments) const;

  ControlClient& control() { return control_; }
  const std::filesystem::path& data() const { return data_; }
  const std::filesystem::path& naru() const { return naru_; }
  const std::string& mqtt_port() const { return mqtt_port_; }
  const std::string& api_url() const { return api_url_; }
  // `name` is "narud" or "fleet". Returns "?" for a process that no demo has started.
  std::string pid_of(const std::string& name) const;

 private:
  Result<void> start(std::optional<ChildProcess>& process, const std::string& name,
                     const CommandLine& words);
  Result<void> launch_broker();
  Result<void> stop_earlier_fleet() const;
  Error failure_of(const std::string& name, const std::string& fault) const;

  std::filesystem::path data_;
  std::filesystem::path naru_;
  ControlClient control_;
  ChildProcess::Terminal terminal_;
  std::string mqtt_port_;
  std::string api_url_;
  std::optional<ChildProcess> broker_;
  std::optional<ChildProcess> fleet_;  // After broker_, so that the destructor stops it first.
};

}  // namespace naru::tools
