// broker/app/watch/early_trim.hpp
//
// EarlyTrim lets a replica with a full disk delete stream records ahead of its Raft log. It could
// not reach their deletion otherwise, because it must first store the entries before it.
//
// Only committed deletions are applied, and a replica cannot lead before it has caught up with
// those. So no reader sees the difference.
//
// Used on the housekeeper's thread. The arguments must outlive it.
#pragma once

#include <boost/asio/io_context.hpp>
#include <future>

#include "broker/app/store/node_store.hpp"
#include "broker/services/streams/stream_starts.hpp"

namespace naru::broker {

class EarlyTrim {
 public:
  // `context` is that of shard 0.
  EarlyTrim(boost::asio::io_context& context, Control& control, NodeStore& store)
      : context_(context), control_(control), store_(store) {}

  // Call regularly while the disk is short of space.
  void tick();

 private:
  void trim(const std::vector<FirstOffset>& starts);

  boost::asio::io_context& context_;
  Control& control_;
  NodeStore& store_;
  std::future<std::vector<FirstOffset>> starts_;
};

}  // namespace naru::broker
