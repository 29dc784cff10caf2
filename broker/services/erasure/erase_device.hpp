// broker/services/erasure/erase_device.hpp
//
// EraseDevice erases a device, or its data of a time range, in all lanes. An HTTP client reaches it
// through its route. An erasure that fails may have taken effect in part, and can be repeated.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "storage/tables/erasure_rows.hpp"

namespace naru::broker {

bool is_erasable_id(BytesView device);

// Runs on the leader of the device's lane. Its wire is DELETE /v1/devices/DEVICE.
struct EraseDevice {
  using Request = storage::ErasureScope;
  struct Reply {
    Bytes report;  // JSON, as the API shows what is erased and what is left.
  };

  static HttpRequest to_request(const Request& scope);
  static std::optional<Request> from_request(const HttpRequest& request);
  static HttpResponse to_response(const Reply& erased);
  static std::optional<Reply> from_response(const HttpResponse& response);
  static awaitable<Served<Reply>> serve(Call call, Request scope);
};

}  // namespace naru::broker
