// broker/sink/opensearch/shard_usage.hpp
//
// ShardUsage is what OpenSearch reports about its shards, and about the indices of one sink.
//
// A value. read_shard_usage() blocks for four requests.
#pragma once

#include <boost/unordered/unordered_flat_set.hpp>

#include "broker/net/http_client/http_transport.hpp"
#include "broker/sink/field_types.hpp"

namespace naru::broker {

struct ShardUsage {
  boost::unordered_flat_set<FieldId> indices;  // With aliases and data streams.
  std::size_t shards = 0, shards_max = 0;      // Of the whole cluster, with replicas.
  std::size_t shards_per_index = 2;            // Never 0. By default a primary and a replica.
};

// Fails with Errc::io if a later attempt can succeed, and otherwise with Errc::refused.
Result<ShardUsage> read_shard_usage(HttpTransport& http, const HttpUrl& url, BytesView pattern);

}  // namespace naru::broker
