// broker/config/alert_definitions.hpp
//
// Adds the alerts and trips that were defined through the API to those of the file.
//
// No IO. Any thread.
#pragma once

#include <set>

#include "broker/config/definition_set.hpp"

namespace naru::broker {

// Reports conflicts like with_definitions(). An alert or trip that does not work is added with its
// `problem`, because leaving it out would clear its open alerts.
void add_alert_definitions(AlertingConfig& config, const DefinitionSet& definitions,
                           DefinitionConflicts& conflicts);

// Returns the zones that the alerts and trips of the API name with a constant.
std::set<Bytes> zones_named_by_definitions(const AlertingConfig& config);

// Returns an error if an alert or trip of `before` has lost one of its zones in `after`.
Result<void> check_zones_kept(const AlertingConfig& before, const AlertingConfig& after);

}  // namespace naru::broker
