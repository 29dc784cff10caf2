// broker/app/cluster/node_calls.hpp
//
// NodeCalls are the requests that this node has passed on to others and that are not answered yet,
// and what is still to be sent to a node whose bulk link is full.
//
// Sans-IO: messages and time go in, `send` is told what to say. One thread; owned by NodeCluster.
// Bounded by the connections that the HTTP servers of the members serve at a time; a call lasts
// call_time at most.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "broker/net/http/passed_call.hpp"
#include "cluster/wire/node_id.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class NodeCalls {
 public:
  // More than the minute that a request may wait at the other node.
  static constexpr Duration call_time = Seconds{65};

  // For the bulk link of a node that has its data link already, as where a split has just healed.
  static constexpr Duration link_time = Seconds{5};

  // Empty: the node is away, was lost, or took too long.
  using Told = std::function<void(std::optional<passed::Response>)>;
  // False: there is no room now.
  using Send = std::function<bool(const cluster::NodeId&, BytesView)>;

  // first_number: none that an earlier process of this node may have used.
  NodeCalls(std::uint64_t first_number, Send send)
      : last_number_(first_number), send_(std::move(send)) {}

  void opened(const cluster::NodeId& node, Instant now);
  void lost(const cluster::NodeId& node);
  void lose_all();

  // is_coming: where there is no bulk link to it yet, there will be.
  void ask(const cluster::NodeId& node, bool is_coming, passed::Request request, Told told,
           Instant now);
  void answer(const cluster::NodeId& node, passed::Response response);
  void answered(const cluster::NodeId& node, passed::Response response);
  void on_time(Instant now);

 private:
  struct Call {
    Told told;
    Instant until;
  };
  struct Peer {
    std::deque<Bytes> unsent;
    std::map<std::uint64_t, Call> calls;
  };

  struct Early {  // Its node has no bulk link yet.
    cluster::NodeId node;
    passed::Request request;
    Told told;
    Instant until;
  };

  void say(const cluster::NodeId& node, Peer& peer, const PassedCall& call);
  void send_on(const cluster::NodeId& node, Peer& peer);

  std::uint64_t last_number_;
  const Send send_;
  std::map<cluster::NodeId, Peer> peers_;  // With a bulk link.
  std::deque<Early> early_;
};

}  // namespace naru::broker
