// tools/naru/cluster/local_node.hpp
//
// LocalNode is the narud that runs on this machine: its configuration, its control socket and its
// process. It restarts the node by a signal, within the process, so it needs no init system.
//
// Does blocking IO. Lives on the one thread of naru.
#pragma once

#include <sys/socket.h>

#include "broker/config/config_file.hpp"
#include "tools/naru/cli/control_client.hpp"

namespace naru::tools {

struct NodeState {
  enum class Kind : std::uint8_t {
    silent,   // It is starting, stopping or gone.
    alone,    // It runs without a cluster section.
    waiting,  // It has a cluster section, and is not a member yet.
    member,
  };

  Kind kind = Kind::silent;
  std::string reason{};  // Why it is silent or waits.
  Json store{};          // GET /v1/store and GET /v1/status, if it is alone or a member.
  Json status{};
};

class LocalNode {
 public:
  // Fails unless the configuration is valid and narud answers on its control socket.
  static Result<LocalNode> open(const std::string& socket, const std::string& config_file);

  const std::string& config_file() const { return config_file_; }
  // As open() has read it.
  const broker::Config& config() const { return config_; }
  bool has_cluster_section() const { return !config_.cluster.name.empty(); }
  ControlClient& api() { return api_; }
  gid_t group() const { return process_.gid; }

  NodeState probe();
  // Returns before the node has stopped.
  Result<void> restart() const;
  bool has_exited() const;

 private:
  LocalNode(std::string config_file, broker::Config config, ControlClient api, ucred process)
      : config_file_(std::move(config_file)),
        config_(std::move(config)),
        api_(std::move(api)),
        process_(process) {}

  std::string config_file_;
  broker::Config config_;
  ControlClient api_;
  ucred process_;
};

// Returns the errors among the problems, each on a new line.
std::string list_errors(const std::vector<broker::Problem>& problems);

}  // namespace naru::tools
