// broker/sink/service/service_transport.hpp
//
// ServiceTransport is a sink's HTTP connection. It adds the configured headers and credentials to
// each request, and removes secrets from error responses, which reach the status and the log.
//
// One thread at a time. The credential cache and the Cancellation must outlive it.
#pragma once

#include "broker/net/aws/credential_chain.hpp"
#include "broker/sink/batch_queue.hpp"
#include "broker/sink/service/service_config.hpp"

namespace naru::broker {

class ServiceTransport final : public HttpTransport {
 public:
  // `signs_as` is as in ServiceTraits.
  ServiceTransport(const ServiceConfig& config, Bytes signs_as, AwsCredentialCache& credentials,
                   const Cancellation& cancellation);

  HttpReply perform(HttpCall call) override;
  // Adds the wait that the replies since the previous call have asked for.
  void add_asked_wait(BatchAttempt& attempt);

 private:
  HttpSession session_;
  const Bytes region_, signs_as_;
  AwsCredentialCache& credentials_;
  HttpHeaders headers_;
  std::vector<Bytes> secrets_;
  Duration retry_after_{0};
  bool is_throttled_ = false;  // Set by status 429; cleared by add_asked_wait().
};

// Reads the header Retry-After, which has seconds or a date. Returns zero for another text.
Duration parse_retry_after(BytesView text, WallMillis now);

// Returns the options with which the sink's requests are signed.
AwsAccess aws_access_of(const ServiceConfig& config);

}  // namespace naru::broker
