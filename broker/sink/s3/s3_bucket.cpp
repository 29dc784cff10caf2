// broker/sink/s3/s3_bucket.cpp
#include "broker/sink/s3/s3_bucket.hpp"

#include "broker/net/aws/aws_documents.hpp"
#include "broker/net/aws/s3_client.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/hex.hpp"
#include "broker/text/percent.hpp"

namespace naru::broker {
namespace {

constexpr BytesView records_metadata = "x-amz-meta-naru-records";

HttpHeaders encryption_headers(ServiceSetup& setup) {
  const Bytes& method = setup.config.encryption;
  const Bytes& key = setup.config.kms_key_id;
  const bool uses_kms = method == "aws:kms" || method == "aws:kms:dsse";
  if (!method.empty() && method != "AES256" && !uses_kms) {
    setup.fail("encryption must be AES256, aws:kms or aws:kms:dsse");
  }
  if (!key.empty() && !uses_kms) setup.fail("kms_key_id needs 'encryption aws:kms'");
  if (percent_encode(key, ":/") != key) setup.fail("kms_key_id must be a key's id, alias or ARN");
  HttpHeaders headers;
  if (!method.empty()) headers.emplace_back("x-amz-server-side-encryption", method);
  if (!key.empty()) headers.emplace_back("x-amz-server-side-encryption-aws-kms-key-id", key);
  return headers;
}

}  // namespace

bool is_write_conflict(const HttpReply& reply) {
  return reply.status == 412 || reply.status == 409 ||
         (reply.status == 404 && parse_aws_error(reply.body).code == "NoSuchKey");
}

S3Bucket::S3Bucket(ServiceSetup& setup)
    : prefix_(setup.config.prefix), encryption_(encryption_headers(setup)) {
  const Bytes& bucket = setup.require(setup.config.destination, "bucket NAME");
  if (percent_encode(bucket) != bucket) {
    setup.fail("bucket must be a plain name, without s3:// or a path; a path goes into prefix");
  }
  if (!prefix_.empty() && !prefix_.ends_with('/')) prefix_.push_back('/');
  for (const BytesView part : {"//", "/./", "/../"}) {
    if (('/' + prefix_).find(part) == Bytes::npos) continue;
    setup.fail("prefix must be a relative path without '.' or '..', such as fleet/reports");
  }
  name_ = "s3://" + bucket + '/' + prefix_;
  const bool is_amazon = setup.config.url.empty();
  bucket_url_ =
      s3_bucket_url(is_amazon ? setup.aws_url("s3") : setup.url("endpoint"), bucket, is_amazon);
}

HttpUrl S3Bucket::url_of(BytesView key) const {
  return bucket_url_.below('/' + percent_encode(prefix_ + Bytes{key}, "/"));
}

HttpReply S3Bucket::request(HttpTransport& http, BytesView method, BytesView key) const {
  return http.perform({method, url_of(key)});
}

HttpReply S3Bucket::put_if(HttpTransport& http, BytesView key, BytesView etag, BytesView body,
                           std::size_t records) const {
  HttpHeaders headers = {{"Content-Type", "application/octet-stream"},
                         {Bytes{records_metadata}, std::to_string(records)},
                         s3_checksum_header(body)};
  headers.insert(headers.end(), encryption_.begin(), encryption_.end());
  headers.emplace_back(etag.empty() ? "If-None-Match" : "If-Match", etag.empty() ? "*" : etag);
  return http.perform({"PUT", url_of(key), std::move(headers), body});
}

Error S3Bucket::error_of(BytesView method, BytesView key, const HttpReply& reply) const {
  if (reply.status == 0) return {Errc::io, reply.fault};
  return {Errc::refused,
          Bytes{method} + ' ' + name_ + Bytes{key} + ": " + describe_aws_reply(reply)};
}

// HEAD comes first, so that a server which ignores conditions does not lose the object.
Result<bool> S3Bucket::seal(HttpTransport& http, BytesView key, BytesView empty_body) const {
  HttpReply reply = request(http, "HEAD", key);
  if (reply.status == 404) {
    reply = put_if(http, key, {}, empty_body);
    if (reply.is_success()) return false;
    if (reply.status != 412) return error_of("PUT", key, reply);
    reply = request(http, "HEAD", key);
  }
  if (!reply.is_success()) return error_of("HEAD", key, reply);
  const BytesView records = reply.header(records_metadata);
  return !records.empty() && records != "0";
}

Result<void> S3Bucket::test(HttpTransport& http) const {
  const Bytes key = "_naru-test-" + encode_hex(random_bytes(8));
  // S3 answers 403 for a missing object unless s3:ListBucket is granted.
  const HttpReply missing = request(http, "GET", key);
  if (parse_aws_error(missing.body).code != "NoSuchKey") return error_of("GET", key, missing);
  const HttpReply created = put_if(http, key, {}, "test");
  if (!created.is_success()) return error_of("PUT", key, created);
  const HttpReply read = request(http, "GET", key);
  const bool honours_conditions = put_if(http, key, {}, "test").status == 412 &&
                                  put_if(http, key, "\"0\"", "test").status == 412 &&
                                  put_if(http, key, read.header("etag"), "test").is_success();
  request(http, "DELETE", key);  // The sink does not need this permission.
  if (!read.is_success()) return error_of("GET", key, read);
  if (honours_conditions) return {};
  return Error{
      Errc::refused,
      "the server does not honour If-None-Match and If-Match on PUT, so records can repeat"};
}

}  // namespace naru::broker
