// broker/services/provisioning/enroll_device.hpp
//
// EnrollDevice registers a certificate that a node has signed for its client.
//
// Served on shard 0 of the node that leads the record set.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/wire_fields.hpp"

namespace naru::broker {

struct EnrollDevice {
  struct Request {
    Bytes credential;  // The id of the certificate or token with which the client has connected.
    Bytes name;
    Bytes certificate;  // From encode_certificate().
    NARU_WIRE_FIELDS(Request, credential, name, certificate)
  };
  struct Reply {
    std::optional<std::vector<std::uint16_t>> missing;  // The nodes that have not confirmed it.
    NARU_WIRE_FIELDS(Reply, missing)
  };

  static HttpRequest to_request(const Request& request);
  static std::optional<Request> from_request(const HttpRequest& request);
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
