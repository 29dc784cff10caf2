// broker/net/socket/https_publisher.hpp
//
// HttpsPublisher lets a device publish as to AWS IoT Core: POST /topics/TOPIC?qos=1. It turns the
// requests into the packets of an MQTT 5 client, and that client's PUBACKs into responses. So the
// certificate, the ACL, the limits and the commit are those of MQTT.
//
// Touches no socket. Owned by Channel. Bounded by 8 KiB of header and 128 KiB of body a request.
#pragma once

#include <memory>

#include "storage/base/bytes.hpp"

namespace naru::broker {

class RequestParser;

class HttpsPublisher {
 public:
  HttpsPublisher();
  ~HttpsPublisher();
  HttpsPublisher(const HttpsPublisher&) = delete;
  HttpsPublisher& operator=(const HttpsPublisher&) = delete;

  // Takes all of `input`. Appends MQTT packets for the broker, and responses for the client.
  void receive(BytesView input, Bytes& packets, Bytes& responses);
  // Takes the broker's packets, in pieces of any size, and appends the responses.
  void send(BytesView packets, Bytes& responses);

 private:
  void take_request(Bytes& packets);
  void take_packet(std::uint8_t first_byte, BytesView body, Bytes& responses);
  // Answers with this error after the earlier requests. All later input is ignored.
  void fail(int status, BytesView message);
  void flush_failure(Bytes& responses);

  std::unique_ptr<RequestParser> parser_;
  Bytes input_, output_;         // The incomplete ends of the two directions.
  std::uint16_t packet_id_ = 0;  // 0 until the CONNECT is sent.
  std::size_t pending_ = 0;
  bool has_failed_ = false;
  Bytes failure_;  // The response to the failed request, until it is sent.
};

}  // namespace naru::broker
