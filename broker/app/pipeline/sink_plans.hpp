// broker/app/pipeline/sink_plans.hpp
//
// Turns a sink's configuration into the plan that SinkLink runs. No IO. Any thread.
#pragma once

#include "broker/config/sink_config.hpp"
#include "broker/sink/file/file_target.hpp"
#include "broker/sink/link/sink_link.hpp"

namespace naru::broker {

// What sinks need to know of their node. The functions may be called on any thread.
struct SinkNode {
  std::uint64_t id = 0;  // Of its store; a new store has a new one.
  bool is_replicated = false;
  // Returns true if the node with this id, as file names have it, is a member of the cluster.
  // Empty on a single node.
  std::function<bool(std::string_view id)> is_member{};
  std::function<std::uint64_t()> erasure_serial{};  // See SinkHost.
  std::function<RuleSnapshot()> rules{};
};

// REQUIRES: the configuration has no faults.
SinkLink::Plan plan_of(const SinkConfig& one, const SinkNode& node);
FileSettings file_settings(const SinkConfig& one, const SinkNode& node);

}  // namespace naru::broker
