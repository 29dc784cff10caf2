// broker/net/aws/msk_login.hpp
//
// Logs a Kafka client in to Amazon MSK with IAM. librdkafka gives its token callback one string of
// configuration, so the options travel in that string.
//
// Any thread.
#pragma once

#include <optional>

#include "broker/net/aws/aws_access.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

Bytes encode_msk_login(const AwsAccess& access);
// Returns nothing for any other text, such as the path of a token file.
std::optional<AwsAccess> decode_msk_login(BytesView text);

struct MskToken {
  Bytes text;
  WallMillis expires_at = 0;  // Not after the credentials that signed it.
};
// Fetches the credentials anew. Each of its requests can block for 1.5 s.
Result<MskToken> fetch_msk_token(const AwsAccess& access);

}  // namespace naru::broker
