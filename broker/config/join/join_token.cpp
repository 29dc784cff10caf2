// broker/config/join/join_token.cpp
#include "broker/config/join/join_token.hpp"

#include "broker/text/digest.hpp"
#include "storage/base/archive.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {
namespace {

constexpr std::string_view join_token_prefix = "naru-join-";
constexpr std::size_t token_checksum_bytes = 4;

Bytes token_checksum(BytesView fields) { return sha256(fields).substr(0, token_checksum_bytes); }

}  // namespace

std::string encode_join_token(const JoinToken& token) {
  Bytes fields;
  encode_fields(token, fields);
  return std::string{join_token_prefix} + encode_base64url(token_checksum(fields) + fields);
}

std::optional<JoinToken> decode_join_token(std::string_view text) {
  if (!text.starts_with(join_token_prefix)) return std::nullopt;
  const Bytes bytes = decode_base64url(text.substr(join_token_prefix.size())).value_or("");
  if (bytes.size() < token_checksum_bytes) return std::nullopt;
  const BytesView fields = BytesView{bytes}.substr(token_checksum_bytes);
  JoinToken token;
  const bool is_valid = bytes.starts_with(token_checksum(fields)) && decode_fields(fields, token) &&
                        !token.members.empty() && !token.credential.token_id.empty() &&
                        token.credential.secret.size() == sha256_bytes;
  return is_valid ? std::optional{std::move(token)} : std::nullopt;
}

}  // namespace naru::broker
