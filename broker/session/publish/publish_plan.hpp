// broker/session/publish/publish_plan.hpp
//
// PublishPlan lists where one publish goes. Publisher and its LaneRouter fill it step by step, and
// then turn it into hops. A plan is used through a PlanLease, which resets it, so no step cleans up
// for the next publish. The plan's vectors keep their capacity between publishes.
//
// No IO. Used on one shard. Bounded by the routes that one topic matches.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <span>
#include <vector>

#include "broker/session/context/topic_class.hpp"
#include "broker/session/publish/lane_router.hpp"

namespace naru::broker {

// The pointers and the span borrow from the caller of the publish, and are valid during the lease.
struct PublishPlan {
  struct ShardPart {
    std::vector<Delivery> deliveries;
    bool is_durable = false;  // Set if the publish waits for the commit of this part.
  };
  using LanesByNode = std::map<MemberNumber, std::vector<LaneId>>;

  explicit PublishPlan(std::uint16_t shard_count) : shards(shard_count) {}

  // Returns true if anything is left to send in a hop.
  bool needs_hops() const {
    const auto is_left = [](const ShardPart& part) { return !part.deliveries.empty(); };
    return retains || is_refused || has_queues || !rule_hits.empty() || appended != nullptr ||
           command_reply != nullptr || !forwards.empty() ||
           (has_deliveries && std::ranges::any_of(shards, is_left));
  }

  // Fails the publish, and withholds the stored parts that do not come from a route. Each retry of
  // the sender would repeat them.
  void refuse() {
    is_refused = true;
    retains = false;
    appended = nullptr;
    command_reply = nullptr;
  }

  // Prepares the plan for the next publish. PlanLease and the next match overwrite the rest.
  void reset() {
    merged_ids.clear();
    if (has_deliveries) {
      for (ShardPart& part : shards) {
        part.deliveries.clear();
        part.is_durable = false;
      }
    }
    rule_hits.clear();
    relayed.clear();
    if (!forwards.empty()) forwards.clear();
    if (!spooled.empty()) spooled.clear();
    if (borrowed) borrowed = nullptr;
    appended = nullptr;
    command_reply = nullptr;
    discarded = {};
    has_deliveries = has_queues = retains = is_refused = false;
  }

  const storage::MessageView* received = nullptr;  // Rules get the message as it was received.
  const storage::MessageView* view = nullptr;      // For all others: `received` or `expiring`.
  const Route* from = nullptr;                     // The publisher's own route, for No Local.
  SendAttempt attempt = SendAttempt::only;
  storage::MessageView expiring;  // `received` with the expiry of default_message_expiry.
  storage::MessageRef borrowed;   // With `expiring`: the caller's message, which both views borrow.

  Matches matches;
  // The Subscription Identifiers of each route of `matches`. Empty unless routes were merged.
  std::vector<std::vector<std::uint32_t>> merged_ids;

  std::vector<ShardPart> shards;               // By shard of this node.
  std::vector<std::size_t> rule_hits;          // The places of the matching rules.
  const TopicClass* appended = nullptr;        // Set if the topic itself asks for an append.
  hop::CommandReply* command_reply = nullptr;  // Set if the message is a reply to a command.
  std::span<hop::StreamAppend> discarded;      // Notices for the states of a discarded message.
  LanesByNode forwards;                        // Each node gets one hop::Forward.
  LanesByNode spooled;                         // Lanes that DirectRouter reaches through the spool.
  std::vector<LaneId> relayed;                 // Lanes that ReplicatedRouter reaches.

  bool has_deliveries = false;  // Set once a part of `shards` gets a delivery.
  bool has_queues = false;      // Set if LaneRouter::send_to_queues() is needed.
  bool retains = false;         // Set if the retained message is to be replaced.
  bool is_refused = false;      // Set if the publish fails, for example for an unavailable lane.
};

// Holds a shard's plan for the duration of one publish. `spare` is empty meanwhile, so a publish
// that a delivery causes gets a new plan, and leaves the plan of the outer publish intact.
class PlanLease {
 public:
  PlanLease(std::unique_ptr<PublishPlan>& spare, std::uint16_t shard_count,
            const storage::MessageView& received, const Route& from, SendAttempt attempt)
      : spare_(spare), plan_(spare.release()) {
    if (!plan_) [[unlikely]]
      plan_ = std::make_unique<PublishPlan>(shard_count);
    plan_->received = plan_->view = &received;
    plan_->from = &from;
    plan_->attempt = attempt;
  }
  PlanLease(const PlanLease&) = delete;
  PlanLease& operator=(const PlanLease&) = delete;
  ~PlanLease() {
    plan_->reset();
    spare_ = std::move(plan_);
  }

  PublishPlan& plan() const { return *plan_; }

 private:
  std::unique_ptr<PublishPlan>& spare_;
  std::unique_ptr<PublishPlan> plan_;
};

}  // namespace naru::broker
