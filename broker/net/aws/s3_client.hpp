// broker/net/aws/s3_client.hpp
//
// S3Client signs and sends the requests for one bucket, and repeats those that may succeed then.
//
// Each call blocks. perform() runs on one thread at a time; the others run on any thread.
#pragma once

#include <memory>

#include "broker/net/aws/credential_chain.hpp"

namespace naru::broker {

class S3Client {
 public:
  // `endpoint` is empty for Amazon S3, and `cafile` for the system's CAs. It contacts no server
  // yet.
  static Result<std::unique_ptr<S3Client>> open(const Bytes& bucket, const Bytes& endpoint,
                                                AwsAccess access, Bytes cafile = {});
  S3Client(HttpUrl bucket, AwsAccess access, Bytes cafile);

  // Fails unless the server accepts the request; with Errc::not_found if it has no such key. An
  // empty key names the bucket. `query` is percent-encoded.
  Result<HttpReply> perform(BytesView method, BytesView key, const Bytes& query = {},
                            BytesView body = {});
  Result<Bytes> presign(BytesView method, BytesView key, Seconds lifetime);
  void cancel() { cancelled_.cancel(); }  // Makes each call fail from now on.

 private:
  HttpUrl url_of(BytesView key, Bytes query) const;

  const HttpUrl bucket_;
  const Bytes region_;
  Cancellation cancelled_;
  AwsCredentialCache credentials_;
  HttpSession http_;
};

// Returns the header with which S3 checks a body.
std::pair<Bytes, Bytes> s3_checksum_header(BytesView body);

}  // namespace naru::broker
