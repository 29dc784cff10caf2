// broker/api/erasure/erasure_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

std::optional<HttpResponse> check_erasure(HttpRequest& request);
Answer erase_device(Call call);
Answer note_erasure(Call call, HttpResponse response);

}  // namespace naru::broker
