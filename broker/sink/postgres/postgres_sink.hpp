// broker/sink/postgres/postgres_sink.hpp
//
// `sink postgres`: copies each record into a table exactly once. The transaction that copies a
// batch also updates its DeliveryMarks in the table naru_offsets, provided that they are still as
// they were read. So of two leaders that send the same record, only one commits.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind postgres_kind();

}  // namespace naru::broker
