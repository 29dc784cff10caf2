// test/fuzz/http_fuzz.cpp
//
// Goal: nothing of a request that we read ourselves is read out of bounds, and it means what was
// encoded. Method: the input is tried as a target, as the body of each request and as the cursor of
// a stream; what is taken is encoded anew, and read again.

#include <cstddef>
#include <cstdint>

#include "broker/api/streams/stream_cursor.hpp"
#include "broker/api/topics/publish_request.hpp"
#include "broker/net/http/query_warning.hpp"
#include "broker/net/http/target.hpp"
#include "broker/services/campaigns/campaign.hpp"
#include "broker/services/commands/command_request.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "storage/base/base64.hpp"
#include "storage/base/byte_writer.hpp"
#include "storage/base/check.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::broker {
namespace {

void as_target(BytesView bytes) {
  const auto target = parse_target(bytes);
  if (!target) return;
  for (const char each : query_warning(bytes, "filter local topic")) {
    NARU_CHECK(each >= ' ' && each <= '~');
  }
  constexpr char digits[] = "0123456789ABCDEF";
  Bytes text;
  for (const Bytes& segment : target->path) {
    text.push_back('/');
    for (const char each : segment) {
      const auto byte = static_cast<std::uint8_t>(each);
      text.append(1, '%').append(1, digits[byte >> 4]).append(1, digits[byte & 15]);
    }
  }
  const auto again = parse_target(text);
  NARU_CHECK(target->path.empty() || (again && again->path == target->path));
}

void as_command(BytesView bytes) {
  const auto command = parse_command(bytes);
  if (!command) return;
  NARU_CHECK(command->id.find_first_of("/+#") == Bytes::npos);
  const auto again = parse_command(R"({"name":"x","payload":)" + command->payload + '}');
  NARU_CHECK(again && again->payload == command->payload);
}

void as_other_bodies(BytesView bytes) {
  if (const auto campaign = parse_campaign(bytes)) {
    NARU_CHECK(parse_command(campaign->plan.command).has_value());
    NARU_CHECK(campaign->plan.pattern.empty() || campaign->devices.empty());
  }
  if (const auto message = parse_publish(bytes))
    NARU_CHECK(!message->topic.empty() && message->qos <= 2);
  if (auto token = parse_token_request(bytes, 1)) {
    token->digest = Bytes(32, 'x');
    const auto again = decode_token_record(token->name, encode_token_record(*token));
    NARU_CHECK(again && again->role == token->role && again->devices == token->devices);
  }
  if (const auto stored = decode_token_record("t", bytes)) NARU_CHECK(stored->role != Role::none);
}

void as_cursor(BytesView token) {
  const auto cursor = decode_cursor("s", token);
  if (!cursor) return;
  const auto again = decode_cursor("s", encode_cursor("s", *cursor));
  NARU_CHECK(again && *again == *cursor);
}

// No mutation would find the checksum.
Bytes token_of(Bytes body) {
  ByteWriter{body}.u32(crc32c(body, crc32c("s")));
  return encode_base64url(body);
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::broker;
  const naru::BytesView bytes{reinterpret_cast<const char*>(data), size};
  as_target(bytes);
  as_command(bytes);
  as_other_bodies(bytes);
  as_cursor(bytes);
  as_cursor(token_of(naru::Bytes{bytes}));
  return 0;
}
