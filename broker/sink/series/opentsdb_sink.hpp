// broker/sink/series/opentsdb_sink.hpp
//
// `sink opentsdb`: writes one data point for each number in a record, to /api/put.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind opentsdb_kind();

}  // namespace naru::broker
