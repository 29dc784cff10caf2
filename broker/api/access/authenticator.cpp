// broker/api/access/authenticator.cpp
#include "broker/api/access/authenticator.hpp"

#include <nlohmann/json.hpp>

#include "broker/auth/digest.hpp"
#include "broker/net/aws/sigv4.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t subject_bytes_max = 200;  // With its prefix it is a key of the audit stream.

Error wrong_credential(Bytes text) { return {Errc::refused, std::move(text)}; }

Role role_in(const Json& value) {
  if (!value.is_string()) return Role::none;
  return parse_role(value.get_ref<const Bytes&>()).value_or(Role::none);
}

}  // namespace

Result<Principal> principal_of_claims(BytesView claims, BytesView user, const Bytes& role_claim) {
  const Json object = parse_json(claims).value_or(Json{});
  if (!object.is_object()) return wrong_credential("JWT claims are not a JSON object");
  if (user.size() > subject_bytes_max) {
    return wrong_credential("the user name in the JWT is longer than 200 bytes");
  }
  Principal principal{"jwt:" + Bytes{user}, Role::none, {}};
  if (const auto roles = object.find(role_claim); roles != object.end()) {
    principal.role = role_in(*roles);
    if (roles->is_array()) {
      for (const Json& each : *roles) principal.role = std::max(principal.role, role_in(each));
    }
  }
  if (const auto devices = object.find("naru_devices"); devices != object.end()) {
    if (devices->is_string()) principal.devices = devices->get<Bytes>();
    if (!is_device_pattern(principal.devices)) {
      return wrong_credential("JWT claim 'naru_devices' is not a device pattern, such as 'car-*'");
    }
  }
  return principal;
}

Result<Principal> Authenticator::authenticate(BytesView credential, WallMillis now,
                                              bool may_verify) {
  if (looks_like_token(credential)) return check_jwt(credential, now, may_verify);
  if (credential.starts_with(token_prefix)) return check_token(credential, now);
  return wrong_credential("the credential is neither a JWT nor a token from `naru token create`");
}

Result<void> Authenticator::index_tokens() {
  if (!mirror_.records()) {
    return Error{Errc::unavailable,
                 "this node has not read the tokens from its cluster yet; try again, or use "
                 "another node"};
  }
  if (indexed_ != mirror_.records()) {
    indexed_ = mirror_.records();
    tokens_.clear();
    const Bytes prefix = Bytes{token_kind} + "/";
    for (auto at = indexed_->lower_bound(prefix);
         at != indexed_->end() && at->first.starts_with(prefix); ++at) {
      const auto token = decode_token_record(at->first.substr(prefix.size()), at->second);
      if (token) tokens_.emplace(token->digest, *token);
      if (token && !token->aws_secret.empty()) tokens_.emplace(token->aws_key_id(), *token);
    }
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
  return Principal{"token:" + token.name, token.role, token.devices, mirror_.is_stale()};
}

Result<Principal> Authenticator::check_jwt(BytesView token, WallMillis now, bool may_verify) {
  const TokenCheck check = jwt_.check();
  if (!check.is_on()) {
    return wrong_credential("this listener accepts no JWTs; set jwt_jwks_url or jwt_key_file");
  }
  const Bytes digest = sha256(token);
  const Bytes& role_claim = check.rule().role_claim;
  const VerifiedJwt* const known = verified_.find(digest);
  if (known != nullptr && now < known->expires_at && check.has(known->proof) &&
      known->role_claim == role_claim) {
    return known->principal;
  }
  if (!may_verify) return wrong_credential("JWT was not verified");
  const TokenCheck::Verdict verdict = check.judge(token, std::nullopt, now);
  if (verdict.is_key_unknown) jwt_.on_unknown_key();
  if (verdict.why != nullptr) {
    return Error{verdict.lacks_keys ? Errc::unavailable : Errc::refused, verdict.why};
  }
  TokenParts parts;
  decode_token(token, parts);
  auto principal = principal_of_claims(parts.claims, verdict.user, role_claim);
  if (principal) verified_.put(digest) = {*principal, verdict.ends_at, verdict.proof, role_claim};
  return principal;
}

}  // namespace naru::broker
