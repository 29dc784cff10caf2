// cluster/net/peers.hpp
//
// Peers are the links of this node to the others: for each of them one of control, one of data and
// one of bulk, each on a TLS connection of its own, so that a slow peer delays no other. The node
// with the lower id calls, again and again; the other one listens.
//
// Edge. Lives on the thread of the io_context it is given; every call and every answer is there.
// Owned by the node's composition root, and destroyed on that thread or after it.
// Bounded: callers_most callers that have not said who they are, for greeting_time each, or for
// join_reply_time with a join token; what a link may hold (cluster/links/link.hpp). Errors:
// listen() says what to do.
#pragma once

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>

#include "cluster/net/peer_link.hpp"
#include "cluster/net/peers_host.hpp"
#include "cluster/wire/gossip.hpp"
#include "storage/base/result.hpp"

namespace naru::cluster {

struct PeerAddress {
  NodeId node;
  Address address;
};

struct PeersSettings {
  ClusterId cluster;
  NodeId node;
  std::uint32_t incarnation = 0;
  std::vector<SealKey> keys;  // As in cluster/wire/seal.hpp: the first for calling, each to answer.
};

class Peers {
 public:
  static constexpr std::size_t callers_most = 64;

  Peers(boost::asio::io_context& context, PeersHost& host, const PeersSettings& settings, Rng rng);
  ~Peers();
  Peers(const Peers&) = delete;
  Peers& operator=(const Peers&) = delete;

  // Port 0: any; the result has the one it is.
  Result<Address> listen(const Address& address);
  // What is connected stays so.
  void set_keys(const std::vector<SealKey>& keys);

  // Who there is, from membership. Who is not named any more is lost and forgotten.
  void want(const std::vector<PeerAddress>& peers);
  // False: there is no stream, or no room in it.
  bool send(const NodeId& node, LinkClass kind, BytesView message);
  LinkProgress progress(const NodeId& node, LinkClass kind) const;
  // A message of it cannot be read: that is counted and logged, and all its streams end.
  void refuse(const NodeId& node);
  // Membership says that it is dead.
  void give_up(const NodeId& node);
  // While held, the peer may send no more than it was granted.
  void hold(const NodeId& node, LinkClass kind, bool held);
  // Closes its connections, which are made again: for whoever must not wait for it any longer.
  void reset(const NodeId& node);

  // Sends the reply to a JoinRequest, unless that machine has left.
  void answer_join(std::uint64_t number, BytesView reply);

  // Whether the peer may rely on what this node tells it. Not before it has said on a stream of now
  // that it does not go by an earlier one.
  void lend(const NodeId& node, bool lends);
  // Until then, by the steady clock, this node may rely on what the peer has told it.
  Instant leased_until(const NodeId& node) const;
  // And until then the peer may rely on what this node has told it, if it only stands still.
  Instant peer_leased_until(const NodeId& node) const;
  const PeersCounts& counts() const { return shared_.counts; }

 private:
  class Caller;
  using Links = std::array<std::shared_ptr<PeerLink>, link_classes>;

  Links* find(const NodeId& node);
  void accept();
  void welcome(Transport::Socket socket);
  void admit(const Caller& caller, const Hello& hello);
  void leave(const Caller& caller);
  void on_time();
  void wake_after(Duration time);

  PeersShared shared_;
  boost::asio::basic_socket_acceptor<boost::asio::ip::tcp, boost::asio::io_context::executor_type>
      acceptor_;
  boost::asio::steady_timer timer_;
  bool is_accepting_ = false;
  std::uint64_t links_made_ = 0;
  std::map<NodeId, Links> links_;
  std::list<std::shared_ptr<Caller>> callers_;  // The one that came first is the first.
  std::shared_ptr<Peers*> self_;                // What handlers under way ask for.
};

}  // namespace naru::cluster
