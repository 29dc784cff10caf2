// broker/app/pipeline/bridges.hpp
//
// Bridges are all connections to other brokers of one node, on one thread of their own.
//
// Edge. start() and stop() by the node's thread, facts() on any.
// Owned by: Node. The host must outlive it.
// Bounded by: the configuration; start() and stop() by limits of their own.
#pragma once

#include <memory>
#include <thread>
#include <vector>

#include "broker/bridge/link/bridge_link.hpp"
#include "broker/bridge/link/bridge_lock.hpp"
#include "broker/config/config_file.hpp"

namespace naru::broker {

class NodeClock;
struct NodeStore;

// What is wrong with the certificates of bridges, one line each; into `notices` what of them does
// not hold or soon will not.
std::vector<std::string> faults_of_bridge_files(const Config& config, WallMillis now,
                                                std::vector<Problem>& notices);

// Reads the TLS files of one bridge. Returns their faults; `made` stays null without TLS.
std::vector<std::string> make_bridge_tls(const BridgeConfig& one,
                                         std::shared_ptr<const TlsContext>& made);

class Bridges {
 public:
  explicit Bridges(BridgeHost& host) : host_(host) {}
  ~Bridges() { stop(); }
  Bridges(const Bridges&) = delete;
  Bridges& operator=(const Bridges&) = delete;

  // When it returns the session of every bridge is there: nothing published later misses it.
  Result<void> start(const Config& config, const NodeStore& store, const NodeClock& clock,
                     bool is_in_cluster);
  void stop();
  std::vector<BridgeFacts> facts() const;
  // In the order of the configuration. Empty on a witness, and until start().
  const std::vector<std::unique_ptr<BridgeLink>>& links() const { return links_; }

 private:
  void wait_until(bool (BridgeLink::*condition)() const, Duration limit);

  BridgeHost& host_;
  boost::asio::io_context context_{1};
  std::vector<std::unique_ptr<BridgeLink>> links_;
  std::vector<std::unique_ptr<BridgeLock>> locks_;  // In a cluster, one for each link.
  std::thread thread_;
};

}  // namespace naru::broker
