#include "broker/app/node/bridge_services.hpp"
#include "broker/session/context/bridge_lock_id.hpp"

#include <sys/socket.h>

#include <array>
#include <utility>

namespace naru::broker {

int BridgeServices::connect_here(const Bytes& client_id, const Bytes& user) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) {
    return -1;
  }
  limiter_.enter(listener_);
  Handed handed;
  handed.fd = ends[1];
  handed.listener = &listener_;
  handed.peer.address = own_bridge_address;
  handed.peer.names = std::make_shared<const PeerNames>(PeerNames{user, {}, {}});
  handed.peer.own_bridge = true;
  shards_[shard_of_key(shards_, client_id)]->put_handed(std::move(handed));
  return ends[0];
}

void BridgeServices::look_at_queue(const Bytes& client_id, std::function<void(QueuePlace)> then) {
  Shard& shard = *shards_[shard_of_key(shards_, client_id)];
  shard.post([client_id, then = std::move(then)](ShardCore& core) {
    const Client* const client =
        core.lanes().lane(cluster::lane_of(client_id)).find_client(client_id);
    if (client == nullptr || !client->session) return then({});
    then({client->session->queue.acked_through(), client->session->queue.last()});
  });
}

}  // namespace naru::broker
