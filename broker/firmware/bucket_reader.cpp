// broker/firmware/bucket_reader.cpp
#include "broker/firmware/bucket_reader.hpp"

#include <format>

#include <boost/asio/post.hpp>

#include "broker/net/aws/aws_documents.hpp"
#include "broker/net/http_client/http_session.hpp"

namespace naru::broker {
namespace {

constexpr Seconds bucket_read_timeout{10};

Result<Bytes> read_bucket_range(HttpSession& session, const Bytes& url, ByteRange range) {
  const Result<HttpUrl> parsed = HttpUrl::parse(url);
  if (!parsed) return parsed.error();
  HttpReply reply = session.perform(
      {"GET", *parsed, {{"Range", std::format("bytes={}-{}", range.first, range.end - 1)}}});
  if (!reply.is_success())
    return Error{Errc::unavailable, "firmware_bucket: " + describe_aws_reply(reply)};
  if (reply.body.size() != range.end - range.first)
    return Error{Errc::corrupt, "firmware_bucket: the file's size has changed"};
  return std::move(reply.body);
}

}  // namespace

void BucketReader::read(Bytes url, ByteRange range, std::function<void(Result<Bytes>)> done) {
  boost::asio::post(threads_, [this, url = std::move(url), range, done = std::move(done)] {
    thread_local HttpSession session{{bucket_read_timeout}, cancellation_};
    done(read_bucket_range(session, url, range));
  });
}

}  // namespace naru::broker
