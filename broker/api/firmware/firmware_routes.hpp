// broker/api/firmware/firmware_routes.hpp
//
// The routes of the firmware catalogue. Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer put_firmware(Call call);
Answer list_firmware(Call call);
Answer delete_firmware(Call call);
Answer count_firmware_versions(Call call);

}  // namespace naru::broker
