// broker/api/aws/iot_data_api.hpp
//
// Serves the `iot-data` API of AWS on an `http_api` listener: Publish and the operations on
// shadows. Each request becomes a call of /v1, so it has the same roles, limits and audit record.
//
// Used on shard 0.
#pragma once

#include "broker/api/api_guard.hpp"

namespace naru::broker {

// Each returns a function that treats requests with an AWS signature, and passes on all others.
Screen with_iot_data(Screen next, std::shared_ptr<ApiGuard> guard);
Handler with_iot_data(Handler api, std::shared_ptr<ApiGuard> guard);

}  // namespace naru::broker
