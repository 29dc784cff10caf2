// broker/net/aws/msk_login.cpp
#include "broker/net/aws/msk_login.hpp"

#include <algorithm>

#include "broker/net/aws/credential_chain.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

// No option holds a line break, so neither a path nor a value can be mistaken.
constexpr BytesView msk_login_title = "aws_msk_iam\n";

}  // namespace

Bytes encode_msk_login(const AwsAccess& access) {
  Bytes text{msk_login_title};
  for (const auto& row : aws_options<AwsAccess>()) {
    for (const OptionValue& value : row.get(access)) text += std::get<std::string>(value);
    text.push_back('\n');
  }
  return text;
}

std::optional<AwsAccess> decode_msk_login(BytesView text) {
  if (!text.starts_with(msk_login_title)) return std::nullopt;
  text.remove_prefix(msk_login_title.size());
  AwsAccess access;
  for (const auto& row : aws_options<AwsAccess>()) row.set(access, Bytes{take_until(text, '\n')});
  return access;
}

Result<MskToken> fetch_msk_token(const AwsAccess& access) {
  const Cancellation never;
  HttpSession http{{Millis{1'500}}, never};  // A sink's thread must be able to stop in two seconds.
  const auto credentials = fetch_aws_credentials(access, http);
  if (!credentials) return credentials.error();
  const WallMillis now = SystemClock{}.wall();
  WallMillis expires_at = now + static_cast<WallMillis>(Millis{msk_token_lifetime}.count());
  if (credentials->expires_at != 0) expires_at = std::min(expires_at, credentials->expires_at);
  if (expires_at <= now) return Error{Errc::refused, "the AWS credentials have expired"};
  return MskToken{make_msk_token(*credentials, access.region, now), expires_at};
}

}  // namespace naru::broker
