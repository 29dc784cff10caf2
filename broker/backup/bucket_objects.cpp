// broker/backup/bucket_objects.cpp
//
// An ObjectStore below a prefix of an S3 bucket.
#include "broker/backup/object_store.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "broker/net/aws/s3_client.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

class BucketObjects final : public ObjectStore {
 public:
  BucketObjects(std::unique_ptr<S3Client> client, Bytes prefix)
      : client_(std::move(client)), prefix_(std::move(prefix)) {}

  Result<void> put(const Bytes& name, BytesView content) override {
    const auto reply = client_->perform("PUT", prefix_ + name, {}, content);
    return reply ? Result<void>{} : reply.error();
  }

  Result<Bytes> get(const Bytes& name) override {
    auto reply = client_->perform("GET", prefix_ + name);
    if (!reply) return reply.error();
    return std::move(reply->body);
  }

  Result<std::vector<Bytes>> list(const Bytes& folder) override {
    const Bytes start = prefix_ + folder;
    const Bytes query = "delimiter=%2F&list-type=2&prefix=" + percent_encode(start);
    std::vector<Bytes> names;
    for (Bytes next = query; !next.empty();) {
      const auto reply = client_->perform("GET", "", next);
      if (!reply) return reply.error();
      std::optional<ObjectListing> page = parse_object_listing(reply->body);
      if (!page) return Error{Errc::unavailable, "the server is not S3"};
      for (Bytes& key : page->keys) {
        if (key.ends_with('/')) key.pop_back();
        if (key.size() > start.size()) names.push_back(key.substr(start.size()));
      }
      next = page->continuation.empty()
                 ? ""
                 : "continuation-token=" + percent_encode(page->continuation) + '&' + query;
    }
    return names;
  }

  Result<void> erase(const Bytes& name) override {
    const auto reply = client_->perform("DELETE", prefix_ + name);
    return reply || reply.error().code == Errc::not_found ? Result<void>{} : reply.error();
  }

  void cancel() override { client_->cancel(); }

 private:
  const std::unique_ptr<S3Client> client_;
  const Bytes prefix_;  // Empty, or ends with a slash.
};

}  // namespace

Result<std::unique_ptr<ObjectStore>> open_bucket_objects(const BackupConfig& config) {
  Bytes path = config.name.substr(s3_scheme.size());
  if (!path.ends_with('/')) path.push_back('/');
  const std::size_t slash = path.find('/');
  AwsAccess access = static_cast<const AwsAccess&>(config);
  if (access.region.empty()) access.region = "us-east-1";  // What compatible servers expect.
  auto client =
      S3Client::open(path.substr(0, slash), config.endpoint, std::move(access), config.cafile);
  if (!client) return client.error();
  return std::unique_ptr<ObjectStore>{
      std::make_unique<BucketObjects>(std::move(*client), path.substr(slash + 1))};
}

}  // namespace naru::broker
