// broker/app/node/join_server.hpp
//
// JoinServer replies to a machine that has shown a join token on the cluster port. The handshake
// has proved that the token belongs to this cluster. JoinServer checks that it has not been
// replaced, and then reads this node's files.
//
// Called on the cluster's thread. Owned by Node.
#pragma once

#include <functional>
#include <string>

#include "broker/app/endpoint/api_endpoint.hpp"
#include "broker/app/membership/cluster_membership.hpp"
#include "broker/app/store/store_threads.hpp"

namespace naru::broker {

class JoinServer {
 public:
  JoinServer(const ClusterMembership& membership, const ApiEndpoint& api, Services& services,
             const StoreThreads& threads)
      : membership_(membership), api_(api), services_(services), threads_(threads) {}

  // Call it before the node starts.
  void set_config_file(std::string path) { config_file_ = std::move(path); }
  // `done` gets an encoded JoinReply, on any thread.
  void answer(const cluster::JoinRequest& request, const std::function<void(Bytes)>& done);

 private:
  Bytes make_reply(const cluster::JoinRequest& request, const JoinTokenId& current) const;

  const ClusterMembership& membership_;
  const ApiEndpoint& api_;
  Services& services_;
  const StoreThreads& threads_;
  std::string config_file_;
};

}  // namespace naru::broker
