// broker/services/erasure/erasure_json.hpp
//
// Writes the answer to an erasure. A pure function. Any thread.
#pragma once

#include "broker/fleet/erasure/erasure_report.hpp"
#include "broker/net/http/reply.hpp"
#include "storage/tables/erasure_rows.hpp"

namespace naru::broker {

// `was_known` says whether the device's lane knew the id. A device also counts as known if
// something of it was erased.
Json erasure_json(const storage::ErasureScope& scope, bool was_known, const ErasureReport& report,
                  bool has_https_publishes);
// Adds the counts of another erasure's answer.
void add_erasure_json(Json& answer, const Json& other);

}  // namespace naru::broker
