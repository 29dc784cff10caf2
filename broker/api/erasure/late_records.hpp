// broker/api/erasure/late_records.hpp
//
// Finds a device's records that were measured in an erasure's range and received after it, such as
// a backlog or a trip. The leader names them by offset, so that replicas need no rules to agree.
//
// A coroutine on shard 0 of the node that leads the device's lane. It reads in bounded steps.
#pragma once

#include "broker/api/query/control.hpp"
#include "storage/tables/erasure_rows.hpp"

namespace naru::broker {

using LateRecords = std::vector<storage::ErasedStream>;

// Errc::invalid if there are more than 100,000.
awaitable<Result<LateRecords>> find_late_records(Control* control, storage::ErasureScope scope);

}  // namespace naru::broker
