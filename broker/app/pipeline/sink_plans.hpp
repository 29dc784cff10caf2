// broker/app/pipeline/sink_plans.hpp
//
// Turns a sink's configuration into the plan that SinkLink runs. No IO. Any thread.
#pragma once

#include "broker/config/sink_config.hpp"
#include "broker/net/sink/file/file_target.hpp"
#include "broker/net/sink/sink_link.hpp"

namespace naru::broker {

// `node` is the id of this node's store. REQUIRES: the configuration has no faults.
SinkLink::Plan plan_of(const SinkConfig& one, std::uint64_t node, bool is_replicated);
FileSettings file_settings(const SinkConfig& one, std::uint64_t node, bool is_replicated);

}  // namespace naru::broker
