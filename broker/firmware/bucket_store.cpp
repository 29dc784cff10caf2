// broker/firmware/bucket_store.cpp
//
// A FirmwareStore in an S3 bucket. A file is a multipart upload, and a download gets a presigned
// URL, so its bytes do not pass through the node.
#include "broker/firmware/firmware_store.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/net/aws/credential_chain.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

constexpr Seconds presigned_lifetime{300}, bucket_timeout{30};
constexpr int bucket_attempts = 3;

class BucketStore final : public FirmwareStore {
 public:
  BucketStore(HttpUrl url, AwsAccess access)
      : url_(std::move(url)), region_(access.region), credentials_(std::move(access), cancelled_) {}

  std::size_t part_bytes() const override { return std::size_t{5} << 20; }  // S3's minimum.
  Result<std::shared_ptr<Upload>> begin(const Bytes& key, std::uint64_t size) override;
  Result<void> erase(const Bytes& key) override {
    const auto reply = perform("DELETE", key, {});
    return reply ? Result<void>{} : reply.error();
  }
  Result<Location> locate(const Bytes& key, BytesView method) override {
    const WallMillis now = SystemClock{}.wall();
    const auto credentials = credentials_.get(now);
    if (!credentials) return credentials.error();
    return Location{{},
                    presign_url(method, url_of(key, {}), *credentials, {region_, "s3", now},
                                presigned_lifetime)};
  }
  void cancel() override { cancelled_.cancel(); }

  // Fails unless the server accepts the request.
  Result<HttpReply> perform(BytesView method, const Bytes& key, const Bytes& query,
                            BytesView body = {});

 private:
  HttpUrl url_of(const Bytes& key, Bytes query) const {
    return url_.below('/' + percent_encode(key), std::move(query));
  }

  const HttpUrl url_;
  const Bytes region_;
  Cancellation cancelled_;
  AwsCredentialCache credentials_;
  HttpSession http_{{bucket_timeout}, cancelled_};
};

class MultipartUpload final : public FirmwareStore::Upload {
 public:
  MultipartUpload(BucketStore& store, Bytes key, BytesView id)
      : store_(store), key_(std::move(key)), query_("uploadId=" + percent_encode(id)) {}

  Result<void> append(BytesView part) override {
    const Bytes number = std::to_string(++parts_);
    const auto reply = store_.perform("PUT", key_, "partNumber=" + number + '&' + query_, part);
    if (!reply) return reply.error();
    listing_.append("<Part><PartNumber>").append(number).append("</PartNumber><ETag>");
    listing_.append(reply->header("etag")).append("</ETag></Part>");
    return {};
  }
  Result<void> finish() override {
    const auto reply =
        store_.perform("POST", key_, query_,
                       "<CompleteMultipartUpload>" + listing_ + "</CompleteMultipartUpload>");
    return reply ? Result<void>{} : reply.error();
  }
  void abort() override { static_cast<void>(store_.perform("DELETE", key_, query_)); }

 private:
  BucketStore& store_;
  const Bytes key_, query_;
  std::size_t parts_ = 0;
  Bytes listing_;
};

Result<HttpReply> BucketStore::perform(BytesView method, const Bytes& key, const Bytes& query,
                                       BytesView body) {
  HttpReply reply;
  for (int attempt = 0; attempt < bucket_attempts; ++attempt) {
    const WallMillis now = SystemClock{}.wall();
    const auto credentials = credentials_.get(now);
    if (!credentials)
      return Error{Errc::unavailable, "firmware_bucket: " + credentials.error().text};
    HttpCall call{method, url_of(key, query), {{"Content-Type", "application/octet-stream"}}, body};
    sign_request(call, *credentials, {region_, "s3", now});
    reply = http_.perform(std::move(call));
    // The completion of an upload can report its failure with status 200.
    if (reply.is_success() && parse_aws_error(reply.body).code.empty()) return reply;
    if (reply.status == 403) credentials_.doubt();
    if (reply.status >= 300 && reply.status < 500) break;
  }
  return Error{Errc::unavailable, "firmware_bucket: " + describe_aws_reply(reply)};
}

Result<std::shared_ptr<FirmwareStore::Upload>> BucketStore::begin(const Bytes& key,
                                                                  std::uint64_t /*size*/) {
  const auto reply = perform("POST", key, "uploads=");
  if (!reply) return reply.error();
  const Bytes id = parse_upload_id(reply->body);
  if (id.empty()) return Error{Errc::unavailable, "firmware_bucket: the server is not S3"};
  return std::shared_ptr<Upload>{std::make_shared<MultipartUpload>(*this, key, id)};
}

}  // namespace

Result<std::shared_ptr<FirmwareStore>> open_bucket_store(const Bytes& bucket, const Bytes& endpoint,
                                                         AwsAccess access) {
  const auto server =
      HttpUrl::parse(endpoint.empty() ? aws_endpoint("s3", access.region) : endpoint);
  if (!server) return server.error();
  return std::shared_ptr<FirmwareStore>{std::make_shared<BucketStore>(
      s3_bucket_url(*server, bucket, endpoint.empty()), std::move(access))};
}

}  // namespace naru::broker
