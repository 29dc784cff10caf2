// broker/calls/call.hpp
//
// Call holds a request, from a client or from a node, and the parts of this node that serve it.
//
// Used on shard 0. The parts outlive every call.
#pragma once

#include <expected>

#include "broker/net/http/reply.hpp"

namespace naru::broker {

class Control;
class RecordMirror;
struct ServiceSet;

struct Call {
  Control* control = nullptr;
  HttpRequest request{};
  RecordMirror* mirror = nullptr;
  const ServiceSet* services = nullptr;  // Null unless the call has come through a route.

  // Returns a request of the broker itself, which is abandoned together with this one.
  Call derive(Bytes method, Bytes target, Bytes body = {}) const;
};

// Returns the Call of work that no request has asked for.
inline Call own_call(Control* control, RecordMirror* mirror = nullptr) {
  return {.control = control, .mirror = mirror};
}

// A value, or the refusal that a client would get in its place.
template <class Value>
using Served = std::expected<Value, HttpResponse>;
// Returns the sentence of a refusal.
Bytes reason_of(const HttpResponse& refusal);

using Answer = awaitable<HttpResponse>;
using Serve = std::function<Answer(Call)>;

// Returns a request of the broker itself. With `seconds`, it is abandoned after that time.
HttpRequest make_request(Bytes method, Bytes target, Bytes body = {}, std::uint64_t seconds = 0);
// Sets the parameter in the query and in the target, which is all that another node gets.
void set_parameter(HttpRequest& request, BytesView name, BytesView value);
// Returns true if the request asks only for this node's part.
bool is_local(const HttpRequest& request);

}  // namespace naru::broker
