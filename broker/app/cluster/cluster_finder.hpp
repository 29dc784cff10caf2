// broker/app/cluster/cluster_finder.hpp
//
// ClusterFinder knows where the nodes are that the configuration names, and where this one is to be
// reached. Names are looked up again and again: what one stands for may change at any time.
//
// Edge. Lives on the cluster's thread, and looks names up on one of its own. Owned by NodeCluster;
// the configuration must outlive it. Bounded by the names there are and what each stands for.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <boost/asio/io_context.hpp>
#include <boost/asio/thread_pool.hpp>

#include "broker/config/cluster_config.hpp"
#include "cluster/lanes/directory.hpp"
#include "cluster/wire/gossip.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class ClusterFinder {
 public:
  ClusterFinder(boost::asio::io_context& context, const ClusterConfig& config);
  ~ClusterFinder();

  // All names once, so that this node knows its own place before it speaks. Waits for the answers;
  // a member that knows others does not.
  void look_up(const std::atomic<bool>& gives_up);
  // Beside everything else; found() is called on the thread of the context for each answer.
  void look_up_again(std::function<void()> found);

  // Members find one another though their seeds are away, and names say nothing.
  void know(const cluster::Directory& directory, const cluster::NodeId& self);

  std::vector<cluster::Address> seeds() const;
  // Where it listens everywhere: the address that the way to the others begins at. False: there is
  // none yet.
  bool find_here(cluster::Address& here);
  // Whether it is one of cluster_members, or may be: a name that nobody knows yet may be its own.
  bool is_listed(const cluster::Address& here) const;
  // Its place in cluster_members, from 1; 0: it is not in it.
  std::uint16_t place_in_list(const cluster::Address& address) const;

  // A node of another cluster has this cluster's key. Returns true if that is worth logging.
  bool note_stranger(const cluster::Address& address, Instant now);
  // Returns the address of a recent one that is among seeds(), or an empty string.
  std::string other_cluster(Instant now) const;

 private:
  using Addresses = std::vector<cluster::Address>;
  std::vector<HostPort> names() const;
  void hear(const std::string& name, std::optional<Addresses> answer);

  boost::asio::io_context& context_;
  const ClusterConfig& config_;
  boost::asio::thread_pool asker_{1};
  std::map<std::string, Addresses> found_;  // By host and port.
  std::set<std::string> unanswered_;        // The same, of those that say nothing now.
  Addresses known_;
  struct {
    std::string address;  // The latest one among the seeds,
    Instant until;        // which counts until then.
    bool has_unlisted = false;
  } strangers_;
  std::size_t open_ = 0;  // Questions.
};

}  // namespace naru::broker
