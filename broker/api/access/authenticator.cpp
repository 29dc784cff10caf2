// broker/api/access/authenticator.cpp
#include "broker/api/access/authenticator.hpp"

#include <strings.h>

#include "broker/net/aws/sigv4.hpp"
#include "broker/services/tokens/logout_record.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/percent.hpp"
#include "storage/base/options.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t subject_bytes_max = 200;  // With its prefix it is a key of the audit stream.

Error wrong_credential(Bytes text) { return {Errc::refused, std::move(text)}; }

Error records_not_read() {
  return {Errc::unavailable,
          "this node has not read the tokens from its cluster yet; try again, or use another node"};
}

Result<Principal> principal_of_jwt(const TokenCheck::Verdict& verdict, const TokenRule& rule) {
  if (verdict.user.size() > subject_bytes_max) {
    return wrong_credential("the user name in the JWT is longer than 200 bytes");
  }
  const TokenRole& granted = verdict.role;
  if (granted.has_invalid_pattern) {
    return wrong_credential("JWT claim '" + devices_claim_of(rule.api) +
                            "' is not a device pattern, such as 'car-*'");
  }
  return Principal{.name = "jwt:" + verdict.user,
                   .role = granted.role,
                   .devices = granted.devices,
                   .has_no_devices = granted.has_no_devices,
                   .valid_until = verdict.ends_at};
}

}  // namespace

BytesView bearer_credential(BytesView header) {
  constexpr BytesView scheme = "Bearer ";
  const bool is_bearer =
      header.size() > scheme.size() &&
      ::strcasecmp(Bytes{header.substr(0, scheme.size())}.c_str(), "Bearer ") == 0;
  return is_bearer ? trim(header.substr(scheme.size())) : BytesView{};
}

Result<Principal> Authenticator::authenticate(BytesView credential, WallMillis now,
                                              bool may_verify) {
  if (looks_like_token(credential)) return check_jwt(credential, now, may_verify);
  if (credential.starts_with(token_prefix)) return check_token(credential, now);
  return wrong_credential("the credential is neither a JWT nor a token from `naru token create`");
}

Result<void> Authenticator::index_tokens() {
  if (!mirror_.records()) return records_not_read();
  const storage::Definitions& records = *mirror_.records();
  std::vector<ApiToken> added;
  records.each_change_since(indexed_, [&](const Bytes& key, const Bytes* json) {
    const auto [kind, name] = storage::split_definition_key(key);
    if (kind != token_kind) return;
    const Bytes* const old_json = indexed_.find(key);
    if (const auto old =
            old_json != nullptr ? decode_token_record(name, *old_json) : std::nullopt) {
      tokens_.erase(old->digest);
      if (!old->aws_secret.empty()) tokens_.erase(old->aws_key_id());
    }
    if (auto token = json != nullptr ? decode_token_record(name, *json) : std::nullopt)
      added.push_back(std::move(*token));
  });
  indexed_ = records;
  for (const ApiToken& token : added) {
    tokens_.emplace(token.digest, token);
    if (!token.aws_secret.empty()) tokens_.emplace(token.aws_key_id(), token);
  }
  return {};
}

Result<Principal> Authenticator::check_token(BytesView secret, WallMillis now) {
  if (const auto indexed = index_tokens(); !indexed) return indexed.error();
  const auto found = tokens_.find(sha256(secret));
  if (found == tokens_.end()) return wrong_credential("the token is unknown or has been revoked");
  return principal_of(found->second, now);
}

Result<Principal> Authenticator::authenticate_signed(const HttpRequest& request, WallMillis now,
                                                     bool has_body) {
  const std::optional<Sigv4Claim> claim = parse_sigv4_claim(request.authorization);
  if (!claim || (claim->service != "iotdata" && claim->service != "iotdevicegateway")) {
    return wrong_credential("the request needs an AWS Signature Version 4 for the service iotdata");
  }
  if (const auto indexed = index_tokens(); !indexed) return indexed.error();
  const auto found = tokens_.find(claim->key_id);
  if (found == tokens_.end() || found->second.aws_secret.empty()) {
    return wrong_credential("the access key is unknown or has been revoked");
  }
  if (!has_body) return principal_of(found->second, now);
  HttpCall call{request.method, {}, request.headers.of_signature, request.body};
  call.url.path = request.target.substr(0, request.target.find('?'));
  for (const auto& [name, value] : request.query) {
    call.url.query.append(percent_encode(name))
        .append("=")
        .append(percent_encode(value))
        .append("&");
  }
  const auto verified = verify_sigv4(std::move(call), *claim, found->second.aws_secret, now);
  return verified ? principal_of(found->second, now) : verified.error();
}

Result<Principal> Authenticator::principal_of(const ApiToken& token, WallMillis now) const {
  if (token.expires_at != 0 && now >= token.expires_at) {
    return wrong_credential("token '" + token.name + "' has expired; create a new one");
  }
  return Principal{.name = "token:" + token.name,
                   .role = token.role,
                   .devices = token.devices,
                   .is_stale = mirror_.is_stale(),
                   .commands = token.commands,
                   .groups = token.groups,
                   .token_id = token.id(),
                   .expires_at = token.expires_at,
                   .records_version = mirror_.version(),
                   .times = token.times};
}

bool Authenticator::lacks_key(BytesView token, WallMillis now) const {
  const bool is_unknown = jwt_.check(token).judge(token, std::nullopt, now).is_key_unknown;
  if (is_unknown) jwt_.on_unknown_key();
  return is_unknown;
}

Result<Principal> Authenticator::check_jwt(BytesView token, WallMillis now, bool may_verify) {
  const TokenCheck check = jwt_.check(token);
  Result<Principal> principal = verify_jwt(check, token, now, may_verify);
  if (!principal || !check.rule().is_for_staff) return principal;
  if (!mirror_.records()) return records_not_read();
  if (mirror_.records()->contains(storage::definition_key(logout_kind, logout_name_of(token))))
    return wrong_credential("this login has ended with a logout; sign in again");
  principal->is_stale = mirror_.is_stale();
  return principal;
}

Result<Principal> Authenticator::verify_jwt(const TokenCheck& check, BytesView token,
                                            WallMillis now, bool may_verify) {
  if (!check.is_on()) {
    return wrong_credential("this listener accepts no JWTs; set jwt_jwks_url or jwt_key_file");
  }
  const Bytes digest = sha256(token);
  const ApiClaimOptions& options = check.rule().api;
  const VerifiedJwt* const known = verified_.find(digest);
  if (known != nullptr && now < known->principal.valid_until && check.has(known->proof) &&
      known->options == options) {
    return known->principal;
  }
  if (!may_verify) return wrong_credential("JWT was not verified");
  const TokenCheck::Verdict verdict = check.judge(token, std::nullopt, now);
  if (verdict.is_key_unknown) jwt_.on_unknown_key();
  if (verdict.why != nullptr) {
    return Error{verdict.lacks_keys ? Errc::unavailable : Errc::refused, verdict.why};
  }
  auto principal = principal_of_jwt(verdict, check.rule());
  if (principal) verified_.put(digest) = {*principal, verdict.proof, options};
  return principal;
}

}  // namespace naru::broker
