// broker/api/topics/publish_request.hpp
//
// The body of POST /v1/publish.
//
// No IO. Any thread. Bounded by the server's limit on bodies.
#pragma once

#include "broker/services/publish/publish_message.hpp"

namespace naru::broker {

Result<PublishRequest> parse_publish(BytesView body);

}  // namespace naru::broker
