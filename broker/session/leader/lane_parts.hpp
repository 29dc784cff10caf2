// broker/session/leader/lane_parts.hpp
//
// LaneParts puts the parts of a shard's lane leadership side by side, so that each can ask the
// others. Every part owns what it alone changes; LaneContext is what they share.
//
// Sans-IO. Lives on one shard. Owned by LaneShard, which gives every hop to the part it is for.
#pragma once

#include "broker/session/leader/command_copies.hpp"
#include "broker/session/leader/device_rows.hpp"
#include "broker/session/leader/lane_clients.hpp"
#include "broker/session/leader/lane_commands.hpp"
#include "broker/session/leader/lane_filters.hpp"
#include "broker/session/leader/lane_gateways.hpp"
#include "broker/session/leader/lane_groups.hpp"
#include "broker/session/leader/lane_origins.hpp"
#include "broker/session/leader/lane_outboxes.hpp"
#include "broker/session/leader/lane_queues.hpp"
#include "broker/session/leader/lane_retained.hpp"
#include "broker/session/leader/lane_streams.hpp"
#include "broker/session/leader/queue_expiry.hpp"
#include "broker/session/leader/reconnect_tracker.hpp"
#include "broker/session/leader/spool.hpp"
#include "broker/session/leader/takeover_fence.hpp"

namespace naru::broker {

struct LaneParts {
  LaneParts(LaneContext& context, Publisher& publisher)
      : origins(context),
        retained(context),
        streams(context, origins),
        queues(context, *this),
        expiry(context, queues),
        filters(context, queues),
        groups(context, *this),
        outboxes(context, *this, publisher),
        commands(context, *this, publisher),
        clients(context, *this, publisher),
        spool(context, publisher),
        rows(context),
        gateways(context, *this),
        copies(context, *this) {
    publisher.use_lanes(spool, context.units.failures());
  }

  LaneOrigins origins;
  LaneRetained retained;
  LaneStreams streams;
  LaneQueues queues;
  QueueExpiry expiry;
  LaneFilters filters;
  LaneGroups groups;
  LaneOutboxes outboxes;
  LaneCommands commands;
  LaneClients clients;
  Spool spool;
  DeviceRows rows;
  LaneGateways gateways;
  CommandCopies copies;
  TakeoverFence takeovers;
  ReconnectTracker reconnects;
};

}  // namespace naru::broker
