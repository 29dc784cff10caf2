// broker/app/node/format_keeper.hpp
//
// FormatKeeper raises a node's format version: a single node's at its start, and a cluster's when
// every member supports the next one. It marks the store, so that earlier releases refuse it.
// The version implies a behaviour, so BehaviourKeeper must agree before it rises.
//
// The members are asked through GET /v1/nodes, because that is a message that every release can
// read. Each node asks; only the request of the directory's writer has an effect.
//
// Owned by ClusterMembership. start() runs before the shards, and everything else on shard 0.
#pragma once

#include "broker/api/call/control.hpp"
#include "broker/app/cluster/node_cluster.hpp"
#include "broker/app/node/behaviour_keeper.hpp"
#include "broker/app/store/node_store.hpp"

namespace naru::broker {

class FormatKeeper {
 public:
  explicit FormatKeeper(BehaviourKeeper& behaviour) : behaviour_(behaviour) {}

  // `cluster` is null on a single node. Adds the node's row to the first rows of the store.
  void start(const Config& config, NodeStore& store, NodeCluster* cluster);
  // Call about once a second. It also has the behaviour recorded, where that is due.
  awaitable<void> advance(Control* control);

  const FormatFacts& facts() const { return facts_; }

 private:
  awaitable<void> raise_version(Control* control);
  awaitable<void> ask_members(Control* control);
  awaitable<void> mark_store(Control* control, FormatVersion version);

  BehaviourKeeper& behaviour_;
  NodeCluster* cluster_ = nullptr;
  storage::NodeRow row_;       // As it is in the store.
  FormatFacts facts_;          // Its version rises once the store is marked.
  bool is_advancing_ = false;  // Set during advance(), which can wait for a slow member.
};

}  // namespace naru::broker
