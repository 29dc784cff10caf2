// broker/sink/webhook/webhook_sink.hpp
//
// `sink http`: posts batches of JSON lines to a URL, or each record in the form of a template.
#pragma once

#include "broker/sink/service/sink_service.hpp"

namespace naru::broker {

ServiceKind webhook_kind();

}  // namespace naru::broker
