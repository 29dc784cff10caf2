// broker/sink/aws_json/kinesis_sink.hpp
//
// `sink kinesis` and `sink firehose`. Both services can fail single records of a batch, so a batch
// holds at most one record of each key. With pack_lines, a batch is one Firehose record, which is
// stored or fails as a whole.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind kinesis_kind();
ServiceKind firehose_kind();

}  // namespace naru::broker
