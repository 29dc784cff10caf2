// broker/sink/opensearch/index_guard.hpp
//
// IndexGuard decides whether a key may create an index, so that one device does not use up the
// cluster's shards through a templated index name. Without a ShardUsage it admits every index.
//
// No IO. Any thread. Owned by the sink. Bounded by the cluster's limit of shards.
#pragma once

#include <mutex>

#include "broker/sink/key_shares.hpp"
#include "broker/sink/opensearch/shard_usage.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

class IndexGuard {
 public:
  explicit IndexGuard(Bytes sink) : sink_(std::move(sink)) {}

  bool exists(BytesView index) const;
  bool needs_load(Instant now) const;
  void load(Result<ShardUsage> usage, Instant now);

  struct NewIndex {
    BytesView name;
    BytesView previous;  // The name with the previous date. Empty without dates.
    BytesView overflow;  // Takes the document if the index is not admitted.
  };
  bool admit(NewIndex index, std::uint64_t key_hash);

 private:
  const Bytes sink_;
  mutable std::mutex mutex_;  // Guards the members below.
  ShardUsage usage_;
  KeyShares shares_;
  Instant load_at_{}, renew_at_{};
  bool has_warned_ = false;  // Set by the log line; cleared by load().
};

}  // namespace naru::broker
