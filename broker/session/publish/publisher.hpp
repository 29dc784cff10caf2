// broker/session/publish/publisher.hpp
//
// Publisher takes one publish to everybody who wants it: it matches the topic once, hands the
// message to connected clean sessions of its own shard, sends one hop to each other shard, one to
// each node where somebody wants it, one to each rule's stream and one for the retained copy, and
// counts what has to be committed before the publish is done. Its steps share one PublishPlan.
//
// Sans-IO. Lives on the shard; not thread-safe. Owned by ShardCore; the route table, the rules
// and the output must outlive it.
// Bounded by: the publishes that wait for a commit, which back-pressure bounds.
#pragma once

#include <functional>
#include <memory>

#include "broker/auth/gate.hpp"
#include "broker/mqtt/routing/route_table.hpp"
#include "broker/session/context/retained_watch.hpp"
#include "broker/session/context/shard_output.hpp"
#include "broker/session/context/turn_budget.hpp"
#include "broker/session/hop/live_sink.hpp"
#include "broker/session/publish/lane_router.hpp"
#include "broker/session/publish/live_once.hpp"
#include "broker/session/publish/missed_publishes.hpp"
#include "broker/session/publish/rule_engine.hpp"
#include "storage/base/rng.hpp"

namespace naru::broker {

class Publisher {
 public:
  using Attempt = SendAttempt;
  struct Outcome {
    bool matched = false;  // Somebody wants it.
    bool waits = false;    // on_published() will follow; false: done already.
    RuleCost cost{};       // It is charged to the turn already.
  };

  Publisher(const ShardSettings& settings, const RouteTable& routes, const RuleSet& rules,
            ShardOutput& output, ShardCounters& counters, RetainedWatch& watch, Rng rng);
  ~Publisher();

  // `kept` is the message where the caller has it already. from: the publisher's own route row,
  // for no-local.
  Outcome publish(const storage::MessageView& view, storage::MessageRef kept, const Route& from,
                  Attempt attempt, const Waiter& waiter, LiveSink& live) {
    return publish(view, classify_topic(settings_, view.topic, view.sender), std::move(kept), from,
                   attempt, waiter, live);
  }
  // The same for a caller that has classified the topic. `command_reply` is what the message
  // reports about a command. It is moved to its lane, and the publish waits for that commit too.
  Outcome publish(const storage::MessageView& view, const TopicClass& topic,
                  storage::MessageRef kept, const Route& from, Attempt attempt,
                  const Waiter& waiter, LiveSink& live, hop::CommandReply* command_reply = nullptr);
  // Into its sender's lane, which publishes it when it is due. A waiter hears when it is there.
  void publish_later(hop::PublishLater later, const Waiter& waiter);
  // For an authorized message that is discarded: makes the state that it was for unfit for guards.
  // Bridges get a drop notice. Returns true if on_published() will follow.
  bool report_discarded(const storage::MessageView& view, const TopicClass& topic,
                        const Route& from, const Waiter& waiter);
  bool is_wanted(BytesView topic);  // By anybody.
  bool has_state_rule(BytesView topic);
  bool has_subscriber(BytesView topic);  // Rules do not count.
  bool has_rule(BytesView topic);
  // Returns true if this client subscribes. For a connection of another node, any there counts.
  bool has_subscriber(BytesView topic, const Route& client);
  // Whether a publish of this topic would be stored for anybody.
  bool has_durable_target(const storage::MessageView& view, const TopicClass& topic);

  // Wills and delayed publishes go out from lanes: whether their clients still may. A refusal is
  // counted and explained. Before use_gate() everybody may.
  void use_gate(const Gate& gate) { gate_ = &gate; }
  bool has_password(BytesView user) const;
  // What cannot reach its node waits there; before use_lanes() it fails. Failures are the lanes'.
  void use_lanes(PublishSpool& spool, FailedPublishers& failed) {
    router_->use_spool(spool);
    open_.use_failures(failed);
  }
  // A publish that this node has no space for is refused as a whole. `has_ended` returns true for
  // a route that is known to have outlived its session.
  void set_room(DiskRoom room, std::function<bool(const Route&)> has_ended) {
    room_ = room;
    has_ended_ = std::move(has_ended);
  }
  bool can_send(const SpooledHop& hop) const {
    return router_->can_send(hop);
  }  // All its lanes have a leader.
  void send_spooled(const SpooledHop& hop, const Waiter& waiter);
  bool admits_late(Late what, const AclSubject& subject, BytesView topic);

  // Puts dead letters through their rules, as those are now. The waiter hears when all are stored
  // that are to be; where none is, never.
  Redriven redrive(const std::vector<DeadLetter>& letters, const Waiter& waiter);
  // Appends records to streams without a rule. The waiter is completed when all are stored.
  // REQUIRES: there is at least one.
  void append(std::vector<hop::StreamAppend> appends, const Waiter& waiter);
  const RuleEngine& rules() const { return rules_; }
  void use_rules(const RuleSet& rules) { rules_.replace(rules); }

  void on(const hop::Committed& committed, LiveSink& live);
  void on(const hop::Refused& refused, LiveSink& live);
  void on(hop::Forward& forward, LiveSink& live);  // From another node's Publisher.
  // Matches the publish for the lanes that this shard leads. Returns one hop for each of them.
  std::vector<hop::PublishTo> expand(const hop::Enqueue& enqueue, LiveSink& live);
  // Removes the deliveries that are not stored and that an earlier leader's attempt has made.
  void drop_repeated_live(hop::PublishTo& publish);
  const LaneRouter& router() const { return *router_; }
  // In a replicated cluster, sends publishes again to new leaders. Call after each change of view.
  void follow_leaders(const ClusterView& before, LiveSink& live) {
    router_->follow_leaders(before, live);
  }
  // It cannot be reached any more: what it has not answered has failed.
  void lose(MemberNumber node, LiveSink& live);
  // Sends a MissedReport to each node that is known again. Call after each change of the view.
  void report_missed();
  storage::Origin next_origin() {
    ++last_origin_.number;
    return last_origin_;
  }
  std::size_t open() const { return open_.size(); }
  // Returns by how much rules have grown the publishes that wait for a commit, on any node.
  std::size_t grown_bytes() const { return open_.grown_bytes(); }
  void begin_turn(StoreMillis now);
  TurnBudget& budget() { return budget_; }

 private:
  using Open = OpenPublish;
  void match(BytesView topic, Matches& matches);
  // Returns the routes of a topic that is only asked about. They are valid until the next call.
  const std::vector<Route>& probe(BytesView topic);
  // Returns true if this node would refuse a stored part of the matched publish. It then counts the
  // refusal and makes the state that the message was for unfit for guards.
  bool refuse_for_full_disk(const PublishPlan& plan);
  // Gives the matched message the expiry of default_message_expiry, if it gets one. `kept` lacks
  // that expiry, so it is then emptied.
  void apply_default_expiry(PublishPlan& plan, storage::MessageRef& kept) const;
  // Delivers to this shard's connections, and lists the other routes in the plan.
  void sort_out(PublishPlan& plan, storage::MessageRef& kept, LiveSink& live);
  void add_target(PublishPlan& plan, const Route& route, std::uint8_t options);
  void pass_live(PublishPlan& plan);
  bool hand_on(PublishPlan& plan, storage::MessageRef kept, Open open);
  void send(PublishPlan& plan, const storage::MessageRef& kept, const ReplyTo& reply, Open& open);
  void send_far(PublishPlan& plan, const storage::MessageRef& kept, const ReplyTo& reply,
                Open& open);
  // Fails the publish in a later step of this turn.
  void refuse(Open& open, std::uint64_t number);
  void note_missed(MemberNumber node, const storage::MessageView& view);
  std::uint16_t shard_of_topic(BytesView topic) const;

  const ShardSettings& settings_;
  const RouteTable& routes_;
  ShardOutput& output_;
  ShardCounters& counters_;
  RetainedWatch& watch_;
  RuleEngine rules_;
  const Gate* gate_ = nullptr;
  StoreMillis now_ = 0;
  DiskRoom room_;
  std::function<bool(const Route&)> has_ended_;
  TurnBudget budget_;
  std::unique_ptr<PublishPlan> spare_plan_;  // Used only through a PlanLease.
  Matches probed_;                           // The result of probe().
  MissedPublishes missed_live_;
  LiveOnce live_once_;
  OpenPublishes open_{settings_, output_};
  storage::Origin last_origin_;
  std::unique_ptr<LaneRouter> router_;
};

}  // namespace naru::broker
