// broker/services/streams/give_way_calls.hpp
//
// The calls by which a node with a short disk reaches the leaders of the lanes that it stores.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/lane_visit.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/shard/retention/lane_yield.hpp"

namespace naru::broker {

BOOST_DESCRIBE_STRUCT(StreamRetention, (), (stream, age, waits_for_sinks, follows_disk, sinks))
BOOST_DESCRIBE_STRUCT(YieldRules, (), (streams, disk_bytes))
BOOST_DESCRIBE_STRUCT(DiskYield::Records, (), (bytes, streams))
BOOST_DESCRIBE_STRUCT(DiskYield::Queue, (), (bytes, owners, absent_since))
BOOST_DESCRIBE_STRUCT(DiskYield, (), (expired, sent, queues, stream_bytes))
BOOST_DESCRIBE_STRUCT(GiveWay, (), (expired_through, sessions, sent_through))

// Both calls go to another node only with feature::give_way.
struct MeasureYield {
  static constexpr BytesView op = "yield";
  struct Request {
    YieldRules rules;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, rules, lanes)
  };
  using Reply = DiskYield;
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

struct ApplyGiveWay {
  static constexpr BytesView op = "give_way";
  struct Request {
    YieldRules rules;
    GiveWay order;
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, rules, order, lanes)
  };
  using Reply = std::vector<Bytes>;  // The sessions that were ended.
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

// Returns an empty yield unless every lane has answered, because a part would break the order.
awaitable<DiskYield> ask_disk_yield(Control* control, YieldRules rules);

// Returns the sessions that were ended.
awaitable<std::vector<Bytes>> order_give_way(Control* control, YieldRules rules, GiveWay order);

}  // namespace naru::broker
