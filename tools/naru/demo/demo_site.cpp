// tools/naru/demo/demo_site.cpp
#include "tools/naru/demo/demo_site.hpp"
#include "broker/config/embedded_configuration.hpp"

#include <algorithm>
#include <csignal>
#include <deque>
#include <fstream>
#include <sstream>
#include <thread>

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace naru::tools {
namespace {

constexpr std::uint16_t usual_mqtt_port = 1883;
constexpr std::uint16_t usual_api_port = 8080;
constexpr std::size_t shown_log_lines = 10;

// Returns the value for narud's --listen: the port, or "auto" if another program listens there.
std::string choose_port(std::uint16_t port) {
  const sockaddr_in address{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
  const int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int enabled = 1;
  ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
  const bool is_free =
      ::bind(probe, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  ::close(probe);
  if (is_free) return std::to_string(port);
  print_indented("port " + std::to_string(port) +
                 " is taken by another program: a free one is used instead");
  return "auto";
}

Result<std::size_t> count_connected_cars(ControlClient& control) {
  const auto answer = control.get("/v1/devices?prefix=car-&connected=true&limit=1000");
  if (!answer) return answer.error();
  return find_member(*answer, "devices").size();
}

}  // namespace

void print_indented(std::string_view text) {
  std::istringstream lines{std::string{text}};
  for (std::string line; std::getline(lines, line);) print("    " + line + "\n");
}

Result<void> wait_until(Seconds limit, const std::string& late,
                        const std::function<Result<bool>()>& is_done) {
  const Instant deadline = SystemClock{}.now() + limit;
  while (!has_stop_signal()) {
    const Result<bool> done = is_done();
    if (!done) return done.error();
    if (*done) return {};
    if (SystemClock{}.now() >= deadline)
      return Error{Errc::io, late + " within " + std::to_string(limit.count()) + " s"};
    std::this_thread::sleep_for(Millis{100});
  }
  return Error{Errc::io, "the demo was interrupted"};
}

DemoSite::DemoSite(std::filesystem::path data, std::filesystem::path naru, ControlClient control,
                   ChildProcess::Terminal terminal)
    : data_(std::move(data)),
      naru_(std::move(naru)),
      control_(std::move(control)),
      terminal_(terminal) {}

Result<void> DemoSite::start(std::optional<ChildProcess>& process, const std::string& name,
                             const CommandLine& words) {
  auto started = ChildProcess::start(words, data_ / (name + ".log"), terminal_);
  if (!started) return started.error();
  std::ofstream{data_ / (name + ".pid")} << started->pid() << '\n';
  process.emplace(std::move(*started));
  return {};
}

Result<void> DemoSite::launch_broker() {
  const auto narud = find_own_program("narud");
  if (!narud) return narud.error();
  const std::filesystem::path ports = data_ / "narud.ports";
  std::error_code error;
  std::filesystem::remove(ports, error);
  const std::filesystem::path configuration = data_ / "demo.conf";
  std::ofstream{configuration} << broker::embedded_configuration
                               << "\ncommand_grant demo\nlocal true\nmatch car-*\n";
  const CommandLine words{*narud,
                          "--config",
                          configuration,
                          "--data",
                          data_,
                          "--listen",
                          choose_port(usual_mqtt_port),
                          "--api-listen",
                          choose_port(usual_api_port),
                          "--port-file",
                          ports,
                          "--api-socket",
                          socket_in(data_)};
  if (auto started = start(broker_, "narud", words); !started) return started;
  return wait_until(Seconds{60}, "narud did not start", [&]() -> Result<bool> {
    if (const auto running = check_processes(); !running) return running.error();
    return std::filesystem::exists(ports, error) && control_.get("/v1/status").has_value();
  });
}

Result<void> DemoSite::start_broker() {
  if (control_.get("/v1/status")) {
    print_indented("a broker is already running on this data directory");
  } else if (auto launched = launch_broker(); !launched) {
    return launched;
  }
  const auto status = control_.get("/v1/status");
  if (!status) return status.error();
  const Json listeners = find_member(*status, "listeners");
  if (listeners.size() < 2 || member_cell(listeners[1], "protocol") != "http_api")
    return Error{Errc::io, "the running broker has no API listener; stop it and run this again"};
  mqtt_port_ = member_cell(listeners[0], "port");
  api_url_ = "http://127.0.0.1:" + member_cell(listeners[1], "port");
  print_indented("MQTT on 127.0.0.1:" + mqtt_port_ + ", control on " + socket_in(data_) +
                 ", log in " + (data_ / "narud.log").string());
  return {};
}

// The cars of an earlier run would return to a restarted broker, and take over the new cars' ids.
Result<void> DemoSite::stop_earlier_fleet() const {
  const std::string pid = pid_of("fleet");
  const auto is_running = [&] {  // The pid alone may belong to another process by now.
    std::error_code error;
    return std::filesystem::equivalent("/proc/" + pid + "/fd/1", data_ / "fleet.log", error);
  };
  if (!is_running()) return {};
  print_indented("stopping the fleet of an earlier run, which is not connected");
  ::kill(std::stoi(pid), SIGKILL);
  return wait_until(Seconds{20}, "the earlier fleet did not stop", [&] { return !is_running(); });
}

Result<std::size_t> DemoSite::start_fleet(std::size_t vehicles, const std::string& recordings) {
  auto connected = count_connected_cars(control_);
  if (!connected) return connected;
  if (*connected > 0) {
    print_indented("using the vehicles that are already connected");
    if (!recordings.empty()) print_indented("--recordings is ignored: stop these vehicles first");
    return connected;
  }
  if (const auto stopped = stop_earlier_fleet(); !stopped) return stopped.error();
  CommandLine words{naru_, "fleet", "--port", mqtt_port_, "--vehicles", std::to_string(vehicles)};
  if (recordings.empty()) {
    print_indented(
        "generated drives around Seoul, with position, speed, engine, fuel and odometer");
  } else {
    print_indented("replaying the recordings in " + recordings);
    words.insert(words.end(), {"--recordings", recordings});
  }
  std::error_code error;
  std::filesystem::remove(data_ / "fleet.log", error);
  if (const auto started = start(fleet_, "fleet", words); !started) return started.error();
  return vehicles;
}

Error DemoSite::failure_of(const std::string& name, const std::string& fault) const {
  const std::filesystem::path path = data_ / (name + ".log");
  std::deque<std::string> last;
  std::ifstream log{path};
  for (std::string line; std::getline(log, line);) {
    last.push_back(line);
    if (last.size() > shown_log_lines) last.pop_front();
  }
  std::ranges::for_each(last, print_indented);
  return {Errc::io, fault + "; the lines above are the end of " + path.string()};
}

Result<void> DemoSite::check_processes() {
  if (broker_ && !broker_->is_running()) return failure_of("narud", "narud has exited");
  if (fleet_ && !fleet_->is_running()) return failure_of("fleet", "the fleet has exited");
  return {};
}

Result<void> DemoSite::stop() {
  if (fleet_ && !fleet_->stop())
    return failure_of("fleet", "the fleet ended with unacknowledged messages");
  if (broker_ && !broker_->stop()) return failure_of("narud", "narud did not stop cleanly");
  return {};
}

void DemoSite::leave_running() {
  if (broker_) broker_->leave_running();
  if (fleet_) fleet_->leave_running();
}

Result<std::string> DemoSite::run_naru(const CommandLine& arguments) const {
  CommandLine words{naru_, "--socket", socket_in(data_)};
  words.insert(words.end(), arguments.begin(), arguments.end());
  auto result = run_program(words);
  if (!result) return result.error();
  if (result->has_succeeded) return std::move(result->output);
  print_indented(result->output);
  return Error{Errc::io, "`naru " + arguments.at(0) + "` has failed"};
}

std::string DemoSite::pid_of(const std::string& name) const {
  pid_t pid = 0;
  std::ifstream{data_ / (name + ".pid")} >> pid;
  return pid > 0 ? std::to_string(pid) : "?";
}

}  // namespace naru::tools
