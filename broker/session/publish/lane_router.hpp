// broker/session/publish/lane_router.hpp
//
// LaneRouter takes the stored parts of a publish to the leaders of their lanes. Publisher chooses
// one at the start: ReplicatedRouter in a replicated cluster, and otherwise DirectRouter.
//
// No IO. Used on one shard. Owned by Publisher.
#pragma once

#include <algorithm>
#include <variant>
#include <vector>
#include "broker/mqtt/routing/route_table.hpp"
#include "broker/session/context/shard_counters.hpp"
#include "broker/session/publish/open_publishes.hpp"

namespace naru::broker {

class PublishSpool;
struct PublishPlan;

enum class SendAttempt : std::uint8_t {
  only,      // There will not be another.
  first,     // It may come again with the same origin, and lanes count it once.
  repeat,    // Clean sessions have it. Only the stored parts are sent again.
  in_doubt,  // The same, from the spool of another node.
};

inline bool goes_live(SendAttempt attempt) {
  return attempt == SendAttempt::only || attempt == SendAttempt::first;
}

inline Repeat repeat_of(SendAttempt attempt) {
  if (attempt == SendAttempt::only) return Repeat::none;
  return attempt == SendAttempt::in_doubt ? Repeat::in_doubt : Repeat::owed;
}

inline void sort_unique(std::vector<LaneId>& lanes) {
  std::ranges::sort(lanes);
  lanes.erase(std::unique(lanes.begin(), lanes.end()), lanes.end());
}

// Its `reply` names the open publish that it belongs to.
using LaneHop = std::variant<hop::Enqueue, hop::StreamAppend, hop::CommandReply, hop::PublishLater>;

class LaneRouter {
 public:
  LaneRouter(const ShardSettings& settings, ShardOutput& output, ShardCounters& counters,
             OpenPublishes& open)
      : settings_(settings), output_(output), counters_(counters), open_(open) {}
  virtual ~LaneRouter() = default;

  // Takes the routes of the lanes that need a hop of their own out of the plan's matches, and lists
  // those lanes in the plan. Returns false if the publish must be refused as a whole.
  virtual bool take_lanes(PublishPlan& plan) = 0;
  // Sends the message to the queues of those lanes, apart from PublishPlan::forwards.
  virtual void send_to_queues(PublishPlan& plan, const storage::MessageRef& kept,
                              const ReplyTo& reply, OpenPublish& open) = 0;
  // Sends a hop that the leader must answer, as a part of `open`. Returns false if the lane is
  // unavailable. `may_spool` lets it wait on this node's disk.
  virtual bool send(LaneId lane, LaneHop&& hop, Repeat repeat, bool may_spool,
                    OpenPublish& open) = 0;

  // A spool that is left from before an upgrade drains through either router.
  virtual bool can_send(const SpooledHop& hop) const = 0;
  virtual void send_spooled(const SpooledHop& hop, std::uint64_t number, OpenPublish& open) = 0;

  // Each returns the publish that the answer settles a part of, or null if the answer is stale.
  virtual OpenPublish* on(const hop::Committed& committed);
  virtual OpenPublish* on(const hop::Refused& refused) { return open_.find(refused.number); }

  virtual void use_spool(PublishSpool& /*spool*/) {}
  // An outbox publishes its message again, and these routes match now.
  virtual void on_repeat(const storage::MessageView& /*view*/, const Matches& /*matches*/) {}
  // Publisher has made this hop the last part of `open`. The router may keep a copy in that part.
  virtual void on_forwarded(const hop::Forward& /*forward*/, OpenPublish& /*open*/) {}
  // The part's node is lost. Returns true if the router will send the part again.
  virtual bool resend(OpenPublish::FarPart& /*part*/, OpenPublish& /*open*/) { return false; }

  virtual void on_time(StoreMillis /*now*/) {}
  virtual void follow_leaders(const ClusterView& /*before*/, LiveSink& /*live*/) {}
  // Returns true if a part waits in memory for a leader, or for the answer to a repeated attempt.
  virtual bool has_resends() const { return false; }

  // Counts the inherited lanes among these in which no route matches any more.
  void count_unwanted(const std::vector<LaneId>& lanes, const Matches& matches);

 protected:
  const ShardSettings& settings_;
  ShardOutput& output_;
  ShardCounters& counters_;
  OpenPublishes& open_;
};

}  // namespace naru::broker
