// broker/session/hop/hop.hpp
//
// What fronts and lanes say to one another. Every hop is a value that can be encoded; on the same
// shard it is handed over in a queue, between shards in a mailbox, and under `front_hop encode`
// always as bytes, so that nothing can come to rely on a shared pointer.
//
// Sans-IO values. Made by one shard, consumed by one shard, in order per pair of shards.
//
//   front -> lane: Attach Present Detach Subscribe Unsubscribe PublishTo QueueAck Receive Release
//                  StreamAppend RetainedPut RetainedQuery CommandOffer CommandAcked CommandReply
//                  PublishLater FiltersQuery ReplyPath Traffic
//   lane -> front: Attached Evict Subscribed Unsubscribed QueueDeliver QueueRelease Received
//                  Completed Committed Refused RetainedFound RetainedRest FencePassed
//                  CommandDeliver FiltersFound PublishLive
//   shard -> shard: OriginForget RouteFence
//   to a shard of another node: Forward RetainedCopy RetainedWalk RetainedWalked RetainedCleared
//                               RetainedHeard OriginsAsk OriginsForget
//   in a replicated cluster: Enqueue RetainedStore RetainedStored DetachAgain
//   front or lane -> its own shard: RoutesAdded
//   groups:        GroupMember GroupAnswer LentFound to the lane of a group; GroupJoined GroupLend
//                  GroupTaken LentQuery from there
#pragma once

#include <type_traits>
#include <utility>
#include <variant>

#include "broker/session/hop/hops_of_delayed.hpp"
#include "broker/session/hop/hops_of_failover.hpp"
#include "broker/session/hop/hops_of_gateways.hpp"
#include "broker/session/hop/hops_of_groups.hpp"
#include "broker/session/hop/hops_of_mappings.hpp"
#include "broker/session/hop/hops_of_nodes.hpp"
#include "broker/session/hop/hops_of_retained.hpp"
#include "broker/session/hop/hops_of_rights.hpp"
#include "broker/session/hop/hops_of_traffic.hpp"
#include "broker/session/hop/hops_to_front.hpp"
#include "broker/session/hop/hops_to_lane.hpp"

namespace naru::broker {

// The tag of a hop between nodes is its place here. Append only.
using HopKinds = std::variant<
    hop::Attach, hop::Detach, hop::Subscribe, hop::Unsubscribe, hop::PublishTo, hop::QueueAck,
    hop::Receive, hop::Release, hop::StreamAppend, hop::RetainedPut, hop::RetainedQuery,
    hop::CommandOffer, hop::CommandAcked, hop::CommandReply, hop::Attached, hop::Evict,
    hop::Subscribed, hop::Unsubscribed, hop::QueueDeliver, hop::QueueRelease, hop::Received,
    hop::Completed, hop::Committed, hop::RetainedFound, hop::CommandDeliver, hop::OriginForget,
    hop::RouteFence, hop::FencePassed, hop::GroupMember, hop::GroupJoined, hop::GroupLend,
    hop::GroupAnswer, hop::GroupTaken, hop::PublishLater, hop::Refused, hop::RetainedRest,
    hop::Forward, hop::RoutesAdded, hop::Present, hop::RetainedCopy, hop::RetainedWalk,
    hop::RetainedWalked, hop::FiltersQuery, hop::FiltersFound, hop::OriginsAsk, hop::OriginsForget,
    hop::RetainedCleared, hop::RetainedHeard, hop::PublishLive, hop::LentQuery, hop::LentFound,
    hop::Enqueue, hop::RetainedStore, hop::RetainedStored, hop::Resume, hop::Resumed,
    hop::ReleasePending, hop::DetachAgain, hop::GatewayAttach, hop::GatewayDetach,
    hop::GatewayDropped, hop::CommandRequest, hop::CommandCopy, hop::UnreadableReply,
    hop::RecipientQuery, hop::RecipientCheck, hop::RecipientAnswer, hop::MappedCommand,
    hop::RecipientReady, hop::ProgramQuery, hop::ProgramAnswer, hop::ReplyPath, hop::Traffic>;

// One of them: a std::variant whose copying, moving and ending is compiled in hop.cpp alone. In
// each file that holds hops the compiler took three seconds for it.
class Hop : public HopKinds {
 public:
  Hop();
  Hop(const Hop& other);
  Hop(Hop&& other) noexcept;
  Hop& operator=(const Hop& other);
  Hop& operator=(Hop&& other) noexcept;
  ~Hop();

  template <class Kind>
    requires(!std::is_base_of_v<HopKinds, std::remove_cvref_t<Kind>>)
  Hop(Kind&& kind)  // NOLINT(google-explicit-constructor): any kind is a hop.
      : HopKinds(std::in_place_type<std::remove_cvref_t<Kind>>, std::forward<Kind>(kind)) {}
};

// The memory that it keeps alive, as far as a flood can make that large.
std::size_t bytes_of(const Hop& hop);

// What waits on disk for a node that is away (broker/session/leader/spool.hpp), with its tag there.
// Append only.
using SpooledHop = std::variant<hop::Forward, hop::StreamAppend, hop::CommandReply>;

}  // namespace naru::broker
