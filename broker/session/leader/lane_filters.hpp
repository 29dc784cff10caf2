// broker/session/leader/lane_filters.hpp
//
// LaneFilters keeps the filters of lasting sessions. One record of a session's filters is on its
// way at a time: what a client asks next is decided when it has come back, on committed filters,
// and answered behind it. A SUBSCRIBE also waits while its session has many walks over retained
// topics: they go on whatever its client does, each with its filters.
//
// Sans-IO. Lives on one shard. Owned by LaneParts. Bounded by max_client_subscriptions, and by what
// a front lets one connection ask before it is answered.
#pragma once

#include "broker/session/leader/lane_context.hpp"

namespace naru::broker {

class LaneQueues;

class LaneFilters {
 public:
  LaneFilters(LaneContext& context, LaneQueues& queues) : context_(context), queues_(queues) {}

  void on(hop::Subscribe& subscribe);
  void on(hop::Unsubscribe& unsubscribe);
  void on(const hop::FiltersQuery& query);
  // What waits for the record before it.
  void go_on(LaneState& lane, Session& session);
  // The record is committed, or has failed.
  void settled(LaneState& lane, SessionNumber number);
  // A node cannot be reached any more: the walks that went by it do not come back.
  void lose();

 private:
  void subscribe(LaneState& lane, Session& session, hop::Subscribe& subscribe);
  void unsubscribe(LaneState& lane, Session& session, hop::Unsubscribe& unsubscribe);

  LaneContext& context_;
  LaneQueues& queues_;
};

}  // namespace naru::broker
