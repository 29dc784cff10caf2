// broker/config/alert_definitions.hpp
//
// Adds the zones, alerts and trips that were defined through the API to those of the file.
//
// No IO. Any thread.
#pragma once

#include <span>

#include "broker/config/alert_config.hpp"
#include "storage/tables/definitions_row.hpp"

namespace naru::broker {

// Reports conflicts like with_definitions(). An alert or trip whose zone is missing is added with
// its `problem`, because leaving it out would clear its open alerts.
void add_alert_definitions(AlertingConfig& config, const storage::Definitions& definitions,
                           std::span<const ZoneConfig> known_zones, std::vector<Error>& conflicts);

// Returns an error if an alert or trip of `before` has lost one of its zones in `after`.
Result<void> check_zones_kept(const AlertingConfig& before, const AlertingConfig& after);

}  // namespace naru::broker
