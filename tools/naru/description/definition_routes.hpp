// tools/naru/description/definition_routes.hpp
//
// Reads, checks and writes definitions through the API. A request that gets 429 is repeated.
//
// Edge: calls the broker. Lives on the one thread of naru.
#pragma once

#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/description/change_plan.hpp"

namespace naru::tools {

// Fails if any definition cannot be read, so the result is complete.
Result<BrokerDefinitions> read_broker_definitions(ControlClient& broker);

// Returns the error that a PUT of these options would get now. Changes nothing. Of a template, it
// checks only that the broker has a device CA.
Result<void> check_in_broker(ControlClient& broker, const DefinitionId& id, const Json& options);

// Returns the broker's answer. A write is refused if somebody has changed the definition since it
// was read. REQUIRES: the action is not `unchanged`.
Result<Json> send_change(ControlClient& broker, const PlannedChange& change);

}  // namespace naru::tools
