// broker/app/membership/format_keeper.hpp
//
// FormatKeeper raises a node's format version: a single node's at its start, and a cluster's when
// every member supports the next one. It marks the store, so that earlier releases refuse it.
// A cluster below format_version_min does not get this far; see cluster/lanes/founding.hpp.
//
// The members are asked through GET /v1/nodes. Each node asks; only the request of the
// directory's writer has an effect.
//
// Owned by ClusterMembership. start() runs before the shards, and everything else on shard 0.
#pragma once

#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/store/node_store.hpp"
#include "broker/calls/control.hpp"

namespace naru::broker {

class FormatKeeper {
 public:
  // Refuses to raise an old store beyond max_format_version, which is its way back.
  static Result<void> check_option(const Config& config, FormatVersion stored);
  static FormatVersion highest_allowed(const Config& config);

  // `cluster` is null on a single node. Adds the node's row to the first rows of the store.
  void start(const Config& config, NodeStore& store, NodeCluster* cluster);
  // Call about once a second. REQUIRES: the node is in a cluster.
  awaitable<void> advance(Control* control);

  const FormatFacts& facts() const { return facts_; }

 private:
  awaitable<void> ask_members(Control* control);
  awaitable<void> mark_store(Control* control, FormatVersion version);

  NodeCluster* cluster_ = nullptr;
  storage::NodeRow row_;       // As it is in the store.
  FormatFacts facts_;          // Its version rises once the store is marked.
  bool is_advancing_ = false;  // Set during advance(), which can wait for a slow member.
};

}  // namespace naru::broker
