// broker/firmware/bucket_store.cpp
//
// A FirmwareStore in an S3 bucket. A file is a multipart upload, and a download gets a presigned
// URL, so its bytes do not pass through the node.
#include "broker/firmware/firmware_store.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/net/aws/s3_client.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

constexpr Seconds presigned_lifetime{300};

class BucketStore final : public FirmwareStore {
 public:
  explicit BucketStore(std::unique_ptr<S3Client> client) : client_(std::move(client)) {}

  std::size_t part_bytes() const override { return std::size_t{5} << 20; }  // S3's minimum.
  Result<std::shared_ptr<Upload>> begin(const Bytes& key, std::uint64_t size) override;
  Result<void> erase(const Bytes& key) override {
    const auto reply = perform("DELETE", key, {});
    return reply ? Result<void>{} : reply.error();
  }
  Result<Location> locate(const Bytes& key, BytesView method) override {
    Result<Bytes> url = client_->presign(method, key, presigned_lifetime);
    if (!url) return url.error();
    return Location{{}, std::move(*url)};
  }
  void cancel() override { client_->cancel(); }

  Result<HttpReply> perform(BytesView method, const Bytes& key, const Bytes& query,
                            BytesView body = {}) {
    Result<HttpReply> reply = client_->perform(method, key, query, body);
    if (reply) return reply;
    return Error{Errc::unavailable, "firmware_bucket: " + reply.error().text};
  }

 private:
  const std::unique_ptr<S3Client> client_;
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
  auto client = S3Client::open(bucket, endpoint, std::move(access));
  if (!client) return client.error();
  return std::shared_ptr<FirmwareStore>{std::make_shared<BucketStore>(std::move(*client))};
}

}  // namespace naru::broker
