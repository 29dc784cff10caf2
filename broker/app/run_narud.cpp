#include "broker/app/run_narud.hpp"

#include <pthread.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ctime>
#include <memory>

#include "broker/app/cluster/cluster_file.hpp"
#include "broker/app/code_pages.hpp"
#include "broker/app/command_line.hpp"
#include "broker/app/data_directory.hpp"
#include "broker/app/invariant_log.hpp"
#include "broker/app/node/node.hpp"
#include "broker/app/pid_file.hpp"
#include "broker/app/service_socket.hpp"
#include "broker/app/store/restored_data.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

// As many descriptors as we are allowed; every connection needs one.
void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

// Blocked before any thread starts, so that only the wait for them sees them.
sigset_t block_signals(const Variation& variation) {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGHUP);
  sigaddset(&signals, restart_signal());
  ::signal(SIGPIPE, SIG_IGN);
  // Scripts for mosquitto send these to have it write what is on disk here at all times.
  ::signal(SIGUSR1, SIG_IGN);
  ::signal(SIGUSR2, SIG_IGN);
  if (variation.end_signal != 0) {
    ::signal(variation.end_signal, SIG_DFL);
    sigaddset(&signals, variation.end_signal);
  }
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

// One line for `systemctl status`.
std::string status_of(const Node& node) {
  std::string text = "listening on";
  for (const OpenListener& each : node.listeners()) {
    text.append(" ").append(each.address);
    if (each.port != 0) text.append(":").append(std::to_string(each.port));
  }
  return text + "; connections: " + std::to_string(node.connections());
}

void warn_of_root(const Node& node) {
  const bool is_open = std::ranges::any_of(node.listeners(), [](const OpenListener& each) {
    return each.port != 0 && !each.address.starts_with("127.") && each.address != "::1";
  });
  if (::geteuid() != 0 || !is_open) return;
  log(Severity::warning, "runs_as_root",
      {{"remedy", "run narud as a dedicated user, for example with User= in the systemd unit"}});
}

// Logs a stall of a shard or the disk, and withholds systemd's watchdog notification meanwhile. It
// runs on the main thread, which does not wait for the store.
class SignsOfLife {
 public:
  SignsOfLife(Node& node, const ServiceSocket& service) : node_(node), service_(service) {}

  Duration every() const {
    const bool has_watchdog = service_.is_open() && service_.watchdog() != Duration{0};
    return has_watchdog ? service_.watchdog() / 4 : Seconds{10};
  }
  void give() {
    const std::string stuck = node_.stuck_part(every());
    if (stuck.empty()) {
      service_.alive();
      if (!was_well_) log(Severity::notice, "progress_resumed");
    } else if (was_well_) {
      log(Severity::error, "no_progress", {{"reason", stuck}});
    }
    was_well_ = stuck.empty();
    service_.status(stuck.empty() ? status_of(node_) : stuck);
  }

 private:
  Node& node_;
  const ServiceSocket& service_;
  bool was_well_ = true;
};

int next_signal(const sigset_t& signals, SignsOfLife& life) {
  const auto micros = life.every().count();
  const timespec wait{static_cast<std::time_t>(micros / 1'000'000),
                      static_cast<long>(micros % 1'000'000 * 1000)};
  while (true) {
    const int signal = sigtimedwait(&signals, nullptr, &wait);
    if (signal > 0) return signal;
    if (errno == EAGAIN) life.give();
  }
}

void connect_reloads(Node& node, const ServiceSocket& service) {
  node.reloader().set_observer([&node, &service](bool begins) {
    if (begins) {
      service.reloading(node.now());
    } else {
      service.ready(status_of(node));
    }
  });
}

class Start {
 public:
  Start(CommandLine& line, const Variation& variation, const ServiceSocket& service)
      : line_(line), variation_(variation), service_(service) {}

  // Once more where a damaged store is set aside: what was read of it is nobody's.
  Result<std::unique_ptr<Node>> run() {
    service_.status("reading the store");
    if (auto adopted = adopt_restored_data(line_.config->persistence_location); !adopted)
      return adopted.error();
    auto node = make();
    auto started = node->start();
    if (!started && started.error().code == Errc::corrupt) {
      node.reset();
      const Config& config = *line_.config;
      const bool has_replicas =
          !config.cluster.name.empty() && has_replicas_elsewhere(config.persistence_location);
      const auto answered = answer_corruption(config, SystemClock{}, started.error(), has_replicas);
      if (!answered) return answered.error();
      node = make();
      started = node->start();
    }
    if (!started) return started.error();
    return node;
  }

 private:
  std::unique_ptr<Node> make() {
    NodeVariation of_node = variation_.node;
    of_node.is_drill = line_.is_drill;
    auto node = std::make_unique<Node>(*line_.config, std::move(of_node));
    node->reloader().set_source([reread = line_.reread, adjust = variation_.adjust] {
      ConfigOutcome outcome = reread();
      if (adjust) adjust(outcome.config);
      return outcome;
    });
    node->set_config_file(line_.config_file);
    connect_reloads(*node, service_);
    return node;
  }

  CommandLine& line_;
  const Variation& variation_;
  const ServiceSocket& service_;
};

// Returns true if one was pending. The old node may have sent several.
bool take_restart_signals() {
  const timespec no_wait{};
  sigset_t restarts;
  sigemptyset(&restarts);
  sigaddset(&restarts, restart_signal());
  bool was_pending = false;
  while (sigtimedwait(&restarts, nullptr, &no_wait) > 0) was_pending = true;
  return was_pending;
}

// Returns the process's exit status.
int report_failed_start(const Error& error, const ServiceSocket& service) {
  say(Severity::error, "narud: " + error.text);
  service.status("cannot start: " + error.text);
  return 1;
}

// Returns the process's exit status, or nothing if the node has to be started again.
std::optional<int> run_node(CommandLine& line, const Variation& variation,
                            const ServiceSocket& service, PidFile& pid_file,
                            const sigset_t& signals) {
  auto started = Start{line, variation, service}.run();
  if (started) {
    const auto written = pid_file.write();
    if (!written) started = written.error();
  }
  if (!started && started.error().code == Errc::unavailable) {  // An end like any other.
    if (take_restart_signals()) return std::nullopt;
    log(Severity::notice, "stopped", {{"why", started.error().text}});
    return 0;
  }
  if (!started) return report_failed_start(started.error(), service);
  Node& node = **started;
  log(Severity::notice, "started", {{"version", NARU_VERSION}});
  warn_of_root(node);
  if (line.is_drill)
    log(Severity::warning, "restore_drill",
        {{"not_started", "sinks, sources, bridges and backups"}});
  service.ready(status_of(node));
  give_back_code_pages();
  SignsOfLife life{node, service};
  int signal = next_signal(signals, life);
  for (; signal == SIGHUP; signal = next_signal(signals, life)) node.reloader().reload();
  if (signal == variation.end_signal) variation.on_end_signal();
  if (signal == restart_signal()) {
    node.stop();
    take_restart_signals();
    return std::nullopt;
  }
  log(Severity::notice, "stopping", {{"signal", signal}});
  service.stopping();
  node.stop();
  log(Severity::notice, "stopped");
  return 0;
}

}  // namespace

int run_narud(int argc, char** argv, const Variation& variation) {
  const sigset_t signals = block_signals(variation);
  CommandLine line = read_command_line(argc, argv);
  if (!line.config) return line.exit_code;
  if (variation.adjust) variation.adjust(*line.config);
  const auto opened = open_log(log_options(*line.config));
  if (!opened) {
    const std::string place = place_text(line.config->places, "log_dest file");
    say(Severity::error, "narud: " + place + opened.error().text);
    return 2;
  }
  set_invariant_handler(log_broken_invariant);
  raise_descriptor_limit();
  const ServiceSocket service{ServiceSocket::path_from_environment(),
                              ServiceSocket::watchdog_from_environment()};
  const std::string data_directory = line.config->persistence_location;
  if (const auto locked = lock_data_directory(data_directory); !locked)
    return report_failed_start(locked.error(), service);
  PidFile pid_file{*line.config};
  // Set while a node that ran alone starts with a new cluster section. If that start fails, the
  // node runs alone again, because there may be no init system to start it.
  std::optional<Config> fallback;
  while (true) {
    const auto status = run_node(line, variation, service, pid_file, signals);
    std::optional<Config> alone = std::exchange(fallback, std::nullopt);
    if (status == 1 && alone) {
      log(Severity::error, "restarting", {{"reason", "the start with a cluster section failed"}});
      line.config = std::move(alone);
      continue;
    }
    if (status) return *status;
    // The new node starts with the settings of the last reload, if the files are still valid.
    ConfigOutcome outcome = line.reread();
    if (variation.adjust) variation.adjust(outcome.config);
    outcome.config.persistence_location = data_directory;  // No other is locked.
    if (!outcome.ok()) continue;
    if (line.config->cluster.name.empty() && !outcome.config.cluster.name.empty())
      fallback = line.config;
    line.config = std::move(outcome.config);
  }
}

}  // namespace naru::broker
