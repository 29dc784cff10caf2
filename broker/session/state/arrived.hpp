// broker/session/state/arrived.hpp
//
// Arrived is a record of an earlier run that another node had sent. Where the link broke before
// that node could hear that it is on disk, it comes again.
//
// Sans-IO data. Made at recovery.
#pragma once

#include "cluster/lanes/lane_id.hpp"
#include "storage/base/bytes.hpp"
#include "storage/tables/message.hpp"

namespace naru::broker {

struct Arrived {
  cluster::LaneId lane = 0;
  storage::Origin origin;
  Bytes stream, rule;        // Empty: it went into queues.
  std::uint64_t offset = 0;  // In the stream.
};

}  // namespace naru::broker
