// broker/shard/retention/retention_host.hpp
//
// RetentionHost is what StreamKeeper needs of a node: its shards, the other nodes, a thread for
// reads, and the log.
//
// Work that the keeper has posted shares the host, so the host can outlive the keeper and can be
// destroyed on a shard's thread.
#pragma once

#include <bitset>
#include <functional>

#include "broker/shard/shard_core.hpp"
#include "cluster/lanes/lane_id.hpp"

namespace naru::broker {

class RetentionHost {
 public:
  virtual ~RetentionHost() = default;

  // ---- Any thread.
  virtual std::size_t shards() const = 0;
  virtual void post(std::size_t shard, std::function<void(ShardCore&)> work) = 0;
  // Asks the leaders of these lanes for the bytes that they are certain to hold.
  virtual void ask_bytes(Bytes stream, std::bitset<cluster::lane_count> lanes,
                         std::function<void(std::uint64_t)> then) = 0;
  // Runs the work now, and never at the same time as other work that was passed here.
  virtual void run_exclusively(const std::function<void()>& work) = 0;

  // ---- The keeper's thread.
  // Runs the work in the background. REQUIRES: is_reading() is false.
  virtual void start_reading(std::function<void()> work) = 0;
  virtual bool is_reading() const = 0;
  // Returns when the work has ended or is dropped. No read starts afterwards.
  virtual void cancel_reading() = 0;

  // ---- The work of start_reading().
  virtual bool is_cancelled() const = 0;
  virtual Instant now() const = 0;
  virtual void log_failed_read(BytesView stream, LaneId lane, const Error& error) = 0;
};

}  // namespace naru::broker
