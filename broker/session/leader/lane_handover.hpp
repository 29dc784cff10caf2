// broker/session/leader/lane_handover.hpp
//
// LaneHandover lets lanes of a shard go to another node, and takes up those that come from one. Who
// is home to a lane the ClusterView says; a lane's memory comes and goes with it.
//
//   led --close--> closed --seal (all it had on its way is on disk)--> sealed --follow--> forgotten
//    ^               |                                                   |
//    +---- reopen ---+---------------------------------------------------+
//
// What is for a closed lane waits, in order. When the lane has gone its sender is refused, as by a
// leader that cannot be reached.
//
// Sans-IO. Lives on one shard. Owned by LaneShard; parts and routes must outlive it.
// Bounded by: what clients and other lanes have under way to those lanes.
#pragma once

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "broker/session/context/shard_routes.hpp"
#include "broker/session/hop/live_sink.hpp"
#include "broker/session/leader/lane_context.hpp"
#include "broker/session/state/arrived.hpp"

namespace naru::broker {

struct LaneParts;

// A lane as it was read back, that no shard has led yet.
struct LoadedLane {
  std::unique_ptr<LaneState> state;
  std::vector<std::pair<Bytes, Route>> routes;
  std::vector<Arrived> arrived;
  std::uint32_t term = 0;  // The Raft term in which it is led; 0 if the lane is not replicated.
  WallMillis lost_at = 0;  // See GroupPlan.
  bool is_rolled_back = false;  // Set if most of its replicas have just lost writes.
};

class LaneHandover {
 public:
  LaneHandover(LaneContext& context, LaneParts& parts, ShardRoutes& routes)
      : context_(context), parts_(parts), routes_(routes) {}

  // Lanes that other shards lead are passed over, here and below.
  void close(const std::vector<LaneId>& lanes);
  // False: something of them is on its way still. Then they take no record any more.
  bool seal(const std::vector<LaneId>& lanes);
  void reopen(const std::vector<LaneId>& lanes, LiveSink& live);

  // By lane, as the directory has them: before the lanes are loaded, and before each new view.
  void set_terms(std::vector<std::uint32_t> terms);
  // It is led from the moment when this node is its home. One that is closed has been given by an
  // earlier run: it tells what it wants until it has gone, or is reopened.
  void prepare(LoadedLane lane);
  void discard(const std::vector<LaneId>& lanes);  // They do not come.
  // Behind a new view: lets go of what this node is home to no more, and takes up the rest.
  void follow(const ClusterView& before, LiveSink& live);

  // Takes up what the last run of a lane has left. sent: it says all that it had sent.
  void begin(LaneState& lane, LiveSink& live, bool sent);

  // True: nobody is to act on it now. It is for a lane that is closed, or comes, and waits; or for
  // one that has gone.
  bool keeps(Hop& hop) {
    if (context_.settings.cluster.is_replicated) return waits_for_view(hop) || turns_away(hop);
    if (!context_.settings.cluster.is_whole && is_ahead_of_view(hop)) return true;
    return (has_given_ || context_.closed.any() || !prepared_.empty()) && turns_away(hop);
  }
  // To be looked at again, in order, when lanes were reopened, have gone or have come.
  std::vector<Hop> take_waiting() { return std::exchange(waiting_, {}); }
  void lose(MemberNumber node);  // It cannot be reached any more.
  // Nobody here acts on it: whoever waits for an answer hears that.
  void refuse(const Hop& hop);
  // Of lanes that are prepared: the oldest entry of the journal that they need; 0: none.
  std::uint64_t oldest_journal_number() const;

 private:
  void refuse_lent(const hop::PublishTo& publish);
  bool turns_away(Hop& hop);
  bool is_ahead_of_view(Hop& hop);
  bool waits_for_view(Hop& hop);
  bool is_quiet(LaneState& lane);
  void adopt(LoadedLane lane, LiveSink& live);
  void skip_lost_offsets(LaneState& lane, WallMillis lost_at = 0);
  void forget(LaneId id);
  void release_journal(const LaneState& lane);

  LaneContext& context_;
  LaneParts& parts_;
  ShardRoutes& routes_;
  std::map<LaneId, LoadedLane> prepared_;
  std::vector<Hop> waiting_;
  bool has_given_ = false;
};

}  // namespace naru::broker
