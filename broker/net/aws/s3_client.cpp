// broker/net/aws/s3_client.cpp
#include "broker/net/aws/s3_client.hpp"

#include "broker/net/aws/aws_documents.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/percent.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr Seconds s3_timeout{30};
constexpr int s3_attempts = 3;

}  // namespace

Result<std::unique_ptr<S3Client>> S3Client::open(const Bytes& bucket, const Bytes& endpoint,
                                                 AwsAccess access, Bytes cafile) {
  const auto server =
      HttpUrl::parse(endpoint.empty() ? aws_endpoint("s3", access.region) : endpoint);
  if (!server) return server.error();
  return std::make_unique<S3Client>(s3_bucket_url(*server, bucket, endpoint.empty()),
                                    std::move(access), std::move(cafile));
}

S3Client::S3Client(HttpUrl bucket, AwsAccess access, Bytes cafile)
    : bucket_(std::move(bucket)),
      region_(access.region),
      credentials_(std::move(access), cancelled_),
      http_({s3_timeout, std::move(cafile)}, cancelled_) {}

HttpUrl S3Client::url_of(BytesView key, Bytes query) const {
  return bucket_.below('/' + percent_encode(key, "/"), std::move(query));
}

Result<HttpReply> S3Client::perform(BytesView method, BytesView key, const Bytes& query,
                                    BytesView body) {
  HttpHeaders headers{{"Content-Type", "application/octet-stream"}};
  if (method == "PUT") headers.push_back(s3_checksum_header(body));
  HttpReply reply;
  for (int attempt = 0; attempt < s3_attempts; ++attempt) {
    const WallMillis now = SystemClock{}.wall();
    const auto credentials = credentials_.get(now);
    if (!credentials) return Error{Errc::unavailable, credentials.error().text};
    HttpCall call{method, url_of(key, query), headers, body};
    sign_request(call, *credentials, {region_, "s3", now});
    reply = http_.perform(std::move(call));
    // The completion of an upload can report its failure with status 200.
    if (reply.is_success() && (method != "POST" || parse_aws_error(reply.body).code.empty()))
      return reply;
    if (reply.status == 403) credentials_.doubt();
    if (reply.status >= 300 && reply.status < 500) break;
  }
  const bool is_missing = reply.status == 404 && parse_aws_error(reply.body).code == "NoSuchKey";
  return Error{is_missing ? Errc::not_found : Errc::unavailable, describe_aws_reply(reply)};
}

Result<Bytes> S3Client::presign(BytesView method, BytesView key, Seconds lifetime) {
  const WallMillis now = SystemClock{}.wall();
  const auto credentials = credentials_.get(now);
  if (!credentials) return credentials.error();
  return presign_url(method, url_of(key, {}), *credentials, {region_, "s3", now}, lifetime);
}

// Amazon S3 requires a checksum under Object Lock. More compatible servers know MD5 than SHA-256.
std::pair<Bytes, Bytes> s3_checksum_header(BytesView body) {
  const Bytes digest = md5(body);
  if (digest.empty()) return {"x-amz-checksum-sha256", encode_base64(sha256(body))};
  return {"Content-MD5", encode_base64(digest)};
}

}  // namespace naru::broker
