// broker/services/tokens/api_token.hpp
//
// API tokens: the request that creates one, and its record.
//
// A token is "naru_" and 256 random bits. Only its SHA-256 is stored. A slow hash would add
// nothing, because no one can guess that many bits. The record is JSON:
//
//   {"role": "viewer", "devices": null, "created_at": 1, "expires_at": null, "sha256": "BASE64"}
//
// A token can also have an AWS access key. Verifying a signature needs that key's secret, so the
// record then has it in "aws_secret".
//
// Only a token that is limited to command names has "commands", and only one that is limited to a
// range of time has "from". An earlier release rejects a record with an unknown field, so it never
// takes such a token for an unlimited one.
//
// No IO. Any thread.
#pragma once

#include <vector>

#include "broker/auth/role.hpp"
#include "broker/mqtt/device_pattern.hpp"
#include "broker/net/http/http_message.hpp"
#include "broker/net/http/json_text.hpp"
#include "storage/base/clock.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

inline constexpr BytesView token_kind = "$token";  // In the record set.
inline constexpr BytesView token_prefix = "naru_";

struct ApiToken {
  Bytes name;
  Role role = Role::none;
  Bytes devices;  // A pattern; empty if the token is not limited to devices.
  WallMillis created_at = 0;
  WallMillis expires_at = 0;      // 0 if it does not expire.
  Bytes digest;                   // SHA-256 of the secret.
  Bytes aws_secret{};             // Empty unless the token has an AWS access key.
  std::vector<Bytes> commands{};  // The names that it may send; empty if it is not limited to any.
  std::vector<Bytes> groups{};    // The groups that these commands may have.
  std::optional<GrantedTimes> times{};

  // Returns 16 hexadecimal digits, which differ for tokens of the same name. They are no secret.
  Bytes id() const;
  Bytes aws_key_id() const;
};

// Reads the body of POST /v1/tokens. The result has no digest yet.
Result<ApiToken> parse_token_request(BytesView body, WallMillis now);
Bytes new_token_secret();

Bytes encode_token_record(const ApiToken& token);
// Returns nothing for a record that this release does not understand. It then admits no client.
std::optional<ApiToken> decode_token_record(BytesView name, BytesView value);
// Returns the public fields.
Json token_json(const ApiToken& token);
void add_granted_times(Json& json, const GrantedTimes& times);

}  // namespace naru::broker
