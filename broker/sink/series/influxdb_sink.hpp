// broker/sink/series/influxdb_sink.hpp
//
// `sink influxdb`: writes one point for each record, in line protocol. A repeated record overwrites
// its own point.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind influxdb_kind();

}  // namespace naru::broker
