// broker/sink/aws_json/sqs_sink.hpp
//
// `sink sqs`: one message for each record. In a FIFO queue the key is the message group, and the
// record's id removes repeats.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind sqs_kind();

}  // namespace naru::broker
