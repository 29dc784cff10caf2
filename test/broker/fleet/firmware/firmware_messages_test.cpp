// test/broker/fleet/firmware/firmware_messages_test.cpp
#include "broker/fleet/firmware/firmware_messages.hpp"

#include <catch2/catch.hpp>

#include "broker/firmware/byte_range.hpp"

namespace naru::broker {
namespace {

TEST_CASE("firmware: a range is cut to the file, and a malformed one is ignored") {
  CHECK(parse_byte_range("bytes=0-0", 10) == ByteRange{0, 1});
  CHECK(parse_byte_range("bytes=4-", 10) == ByteRange{4, 10});
  CHECK(parse_byte_range("bytes=4-18446744073709551615", 10) == ByteRange{4, 10});
  CHECK(parse_byte_range("bytes=-3", 10) == ByteRange{7, 10});
  CHECK(parse_byte_range("bytes=-30", 10) == ByteRange{0, 10});
  CHECK(parse_byte_range("bytes=10-", 10) == ByteRange{10, 10});
  for (const char* const header : {"", "bytes=-", "bytes=5-4", "bytes=1-2,4-5", "items=1-2"})
    CHECK_FALSE(parse_byte_range(header, 10));
}

TEST_CASE("firmware: a placeholder names a file by the end of its URL, within one string") {
  const Bytes good = "${aws:iot:s3-presigned-url:https://s3.amazonaws.com/b/gw/1.2}";
  const Bytes document =
      R"({"a":"${aws:iot:s3-presigned-url:x","b":"/c/d}","url":")" + good + "\"}";
  const JobPlaceholder found = find_job_placeholder(document, 0).value_or(JobPlaceholder{});
  CHECK(document.substr(found.at, found.size) == good);
  CHECK(found.image == FirmwareImage{"gw", "1.2"});
  CHECK_FALSE(find_job_placeholder("${aws:iot:s3-presigned-url-v2-upload:https://s/gw/1}", 0));
  CHECK_FALSE(find_job_placeholder("${aws:iot:s3-presigned-url:https://s/../1}", 0));
}

}  // namespace
}  // namespace naru::broker
