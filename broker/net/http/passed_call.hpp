// broker/net/http/passed_call.hpp
//
// PassedCall is an HTTP request that one node of a cluster passes on to another, which is home to
// the lane it is about, or the response to it. On a link it is written by encode_variant().
//
// Sans-IO values. Any thread. Bounded by the HTTP server's limits, and by body_most.
#pragma once

#include <variant>

#include "storage/base/tagged.hpp"

namespace naru::broker {

namespace passed {

inline constexpr std::size_t body_most = 4'000'000;  // With the rest, a link's longest message.

inline constexpr const char* is_starting =
    "the node that owns this resource is starting; try again in a moment";

struct Request {
  std::uint64_t number = 0;  // Whoever asks chooses it; the response has the same.
  Bytes method, target, body;
  template <class Archive>
  void fields(Archive& a) {
    a(number, method, target, body);
  }
};
struct Response {
  std::uint64_t number = 0;
  std::uint32_t status = 0;
  Bytes body, allow, type;
  template <class Archive>
  void fields(Archive& a) {
    a(number, status, body, allow, type);
  }
};

}  // namespace passed

using PassedCall = std::variant<passed::Request, passed::Response>;

}  // namespace naru::broker
