// broker/fleet/distance/distance_json.hpp
#pragma once

#include "broker/fleet/distance/distance_query.hpp"

namespace naru::broker {

// Returns the answer as the API has it. `is_defined` is cleared if the query's trip is the default.
Bytes distance_json(const DistanceQuery& query, bool is_defined, const DistanceAnswer& answer);

}  // namespace naru::broker
