// broker/session/leader/lane_origins.hpp
//
// LaneOrigins knows in which lanes of this shard a message that may come twice (a released QoS 2
// publish, a will) has been taken, so that they can forget it when it cannot come any more. Where
// another node owes it, the journal keeps it until then.
//
//   who owes it --OriginForget--> every shard that can be reached
//   who could not be --OriginsAsk--> the leader of that lane --OriginsForget-->
//
// Sans-IO. Lives on one shard. Owned by LaneParts. Bounded by the outboxes of all shards, and by
// what was taken from a node since it is out of reach.
#pragma once

#include <map>
#include <vector>

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class LaneOrigins {
 public:
  explicit LaneOrigins(LaneContext& context) : context_(context) {
    context.leading.add_index([this](LaneId lane) { purge(lane); });
  }

  void note(const storage::MessageView& view, LaneId lane);
  void take_up(const Seen& step, LaneId lane);  // At a start: the store knows of it already.
  void forget(const std::vector<storage::OriginForgotten>& origins);
  // It was not written: tried again by retry().
  void failed(const storage::OriginForgotten& origin, LaneId lane);
  void retry();

  // Whoever leads a lane now that another did, or nobody, is asked what it owes still; all of them
  // are for a lane that has come here.
  void leaders_changed(const ClusterView& before);
  void on(const hop::OriginsAsk& ask);

 private:
  void purge(LaneId lane);

  struct Taken {
    LaneId owed_by = 0;
    std::vector<LaneId> in;
  };
  LaneContext& context_;
  std::map<storage::Origin, Taken, OriginLess> taken_;
  std::vector<storage::OriginForgotten> failed_;
};

}  // namespace naru::broker
