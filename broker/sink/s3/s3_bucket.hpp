// broker/sink/s3/s3_bucket.hpp
//
// S3Bucket has the requests for the objects below one prefix. Each blocks. It never changes.
#pragma once

#include "broker/sink/service/service_setup.hpp"

namespace naru::broker {

class S3Bucket {
 public:
  explicit S3Bucket(ServiceSetup& setup);

  const Bytes& name() const { return name_; }  // s3://BUCKET/PREFIX
  HttpReply request(HttpTransport& http, BytesView method, BytesView key) const;
  // Writes the object only if it has this ETag, or for an empty `etag` only if it does not exist.
  // `records` goes into its metadata.
  HttpReply put_if(HttpTransport& http, BytesView key, BytesView etag, BytesView body,
                   std::size_t records = 0) const;
  Error error_of(BytesView method, BytesView key, const HttpReply& reply) const;

  // Makes sure that no upload can create the object from now on, by creating it with `empty_body`
  // if it is missing. Returns true if the object holds records.
  Result<bool> seal(HttpTransport& http, BytesView key, BytesView empty_body) const;
  // Checks that objects can be read and written, and that the server honours conditions.
  Result<void> test(HttpTransport& http) const;

 private:
  HttpUrl url_of(BytesView key) const;

  HttpUrl bucket_url_;
  Bytes prefix_;  // Empty, or ends with a slash.
  Bytes name_;
  HttpHeaders encryption_;  // For each PUT.
};

// Returns true if a conditional write has failed because of its condition or a concurrent write.
bool is_write_conflict(const HttpReply& reply);

}  // namespace naru::broker
