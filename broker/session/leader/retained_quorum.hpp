// broker/session/leader/retained_quorum.hpp
//
// In a replicated cluster, RetainedQuorum delays the acknowledgement of a retained message until it
// is on this node's disk and on another node's. Every node stores all retained messages, so any
// other node will do.
//
// No IO. Used on one shard. Owned by LaneRetained. Bounded by the publishes in flight.
#pragma once

#include <map>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class RetainedQuorum {
 public:
  explicit RetainedQuorum(LaneContext& context) : context_(context) {}

  // Sends the copy to every reachable node. Returns the hop that the caller must store here.
  hop::RetainedStore begin(BytesView topic, std::uint64_t version,
                           const storage::MessageRef& message, const ReplyTo& reply);
  // The same for a topic that an API request clears. The request is answered once all its topics
  // are confirmed. It fails as soon as this node's disk does, or no other node is reachable.
  hop::RetainedStore begin_clear(BytesView topic, std::uint64_t version, std::uint64_t request);
  void on(const hop::RetainedStored& stored);
  // The node has become reachable, and gets the copies that are still unconfirmed.
  void find(MemberNumber node);
  // Sends again what a full disk has failed to store.
  void retry();

 private:
  struct Pending {
    hop::RetainedStore store;
    ReplyTo reply;
    std::uint64_t request = 0;  // Of the API, in place of `reply`.
    bool is_here = false;
    bool is_elsewhere = false;
  };

  void send(MemberNumber node, const hop::RetainedStore& store);
  void finish(const Pending& pending, bool has_failed);

  LaneContext& context_;
  std::map<std::uint64_t, Pending> pending_;       // By number.
  std::map<std::uint64_t, std::size_t> requests_;  // The unconfirmed topics of each.
  std::vector<std::pair<MemberNumber, std::uint64_t>> failed_;
  std::uint64_t numbers_ = 0;
};

}  // namespace naru::broker
