// broker/app/status/node_status.hpp
//
// NodeStatus gathers the status and the problems of all parts of a node.
//
// Called on shard 0, except where a function says otherwise. Owned by Node.
#pragma once

#include <string>
#include <vector>

#include "broker/app/access/listeners.hpp"
#include "broker/app/membership/cluster_membership.hpp"
#include "broker/app/pipeline/bridges.hpp"
#include "broker/app/pipeline/rule_book.hpp"
#include "broker/app/pipeline/sinks.hpp"
#include "broker/app/pipeline/sources.hpp"
#include "broker/app/store/node_clock.hpp"
#include "broker/app/store/store_threads.hpp"
#include "broker/app/watch/backup_watch.hpp"
#include "broker/app/watch/flapping_watch.hpp"
#include "broker/app/watch/resource_watch.hpp"
#include "broker/app/watch/rule_watch.hpp"
#include "broker/calls/node_facts.hpp"

namespace naru::broker {

class DeniedUsers;
class Reloader;
class Services;
struct CopyHealth;

struct NodeStatus {
  NodeFacts gather() const;
  std::vector<std::string> own_warnings(const NodeFacts& facts) const;  // See Control.
  // Reads the store, so it runs on the reader thread.
  StoreFacts gather_store() const;

  const Config& config;
  NodeClock& clock;
  const NodeStore& store;
  const StoreThreads& threads;
  const ResourceWatch& resources;
  const ClusterMembership& membership;
  const std::vector<OpenListener>& listeners;
  const SharedRoutes& routes;
  const RuleBook& rules;
  const Bridges& bridges;
  const Sinks& sinks;
  const Sources& sources;
  const Reloader& reloader;
  const DeniedUsers& denied_users;
  const CopyHealth& firmware;
  const Services& services;
  RuleWatch rule_watch{};
  FlappingWatch flapping_watch{};
  BackupWatch backup_watch{config, store, threads};
};

}  // namespace naru::broker
