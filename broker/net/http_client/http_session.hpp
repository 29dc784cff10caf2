// broker/net/http_client/http_session.hpp
//
// HttpSession performs blocking requests with libcurl, and keeps its connections open between them.
// It follows no redirect and ignores the proxy variables of the environment.
//
// One thread at a time. The Cancellation must outlive it. A response may have body_bytes_max.
#pragma once

#include "broker/net/http_client/cancellation.hpp"
#include "broker/net/http_client/http_transport.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

struct HttpSessionOptions {
  Millis timeout{0};  // For a time without any progress, so that a large upload can take longer.
  Bytes cafile{}, certfile{}, keyfile{};
};

class HttpSession final : public HttpTransport {
 public:
  static constexpr std::size_t body_bytes_max = std::size_t{16} << 20;

  HttpSession(HttpSessionOptions options, const Cancellation& cancellation);
  ~HttpSession() override;
  HttpSession(const HttpSession&) = delete;
  HttpSession& operator=(const HttpSession&) = delete;

  HttpReply perform(HttpCall call) override;

 private:
  void set_options(const HttpCall& call, HttpReply& reply);
  Bytes await_end();  // Returns the fault, if any.

  const HttpSessionOptions options_;
  const Cancellation& cancellation_;
  void* multi_ = nullptr;  // CURLM
  void* easy_ = nullptr;   // CURL
  Bytes error_;            // libcurl writes its message here.
};

}  // namespace naru::broker
