// broker/api/access/authenticator.cpp
#include "broker/api/access/authenticator.hpp"

#include <nlohmann/json.hpp>

#include "broker/auth/claim_path.hpp"
#include "broker/net/aws/sigv4.hpp"
#include "broker/text/digest.hpp"
#include "broker/text/percent.hpp"
#include "broker/text/take_until.hpp"

namespace naru::broker {
namespace {

constexpr std::size_t subject_bytes_max = 200;  // With its prefix it is a key of the audit stream.

Error wrong_credential(Bytes text) { return {Errc::refused, std::move(text)}; }

Role mapped_role(BytesView value, const std::vector<std::string>& role_map) {
  if (role_map.empty()) return parse_role(value).value_or(Role::none);
  Role highest = Role::none;
  for (const std::string& line : role_map) {
    const RoleMapping mapping = split_role_mapping(line);
    if (mapping.value != value) continue;
    highest = std::max(highest, parse_role(mapping.role).value_or(Role::none));
  }
  return highest;
}

// Only scopes are separated by spaces (RFC 6749, 3.3). The group "former admin" is not "admin".
Role role_in(const Json& value, const ApiClaimOptions& options) {
  if (!value.is_string()) return Role::none;
  BytesView text = value.get_ref<const Bytes&>();
  if (options.jwt_role_claim != "scope" && options.jwt_role_claim != "scp") {
    return mapped_role(text, options.jwt_role_map);
  }
  Role highest = Role::none;
  while (!text.empty()) {
    highest = std::max(highest, mapped_role(take_until(text, ' '), options.jwt_role_map));
  }
  return highest;
}

// Reads the role and the device pattern from the verified claims of a JWT.
Result<Principal> principal_of_claims(BytesView claims, BytesView user,
                                      const ApiClaimOptions& options) {
  const Json object = parse_json(claims).value_or(Json{});
  if (!object.is_object()) return wrong_credential("JWT claims are not a JSON object");
  if (user.size() > subject_bytes_max) {
    return wrong_credential("the user name in the JWT is longer than 200 bytes");
  }
  Principal principal{"jwt:" + Bytes{user}, Role::none, {}};
  if (const Json* const roles = find_claim(object, options.jwt_role_claim)) {
    principal.role = role_in(*roles, options);
    if (roles->is_array()) {
      for (const Json& each : *roles)
        principal.role = std::max(principal.role, role_in(each, options));
    }
  }
  const bool needs_pattern = !options.jwt_devices_claim.empty();
  const Bytes name = needs_pattern ? options.jwt_devices_claim : "naru_devices";
  const Json* const devices = find_claim(object, name);
  if (devices == nullptr) {
    principal.has_no_devices = needs_pattern;
    return principal;
  }
  if (devices->is_string()) principal.devices = devices->get<Bytes>();
  if (!is_device_pattern(principal.devices)) {
    return wrong_credential("JWT claim '" + name + "' is not a device pattern, such as 'car-*'");
  }
  // Every token then has a pattern, and some must be able to make calls about the whole fleet.
  if (needs_pattern && principal.devices == "*") principal.devices.clear();
  return principal;
}

}  // namespace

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
  TokenParts parts;
  decode_token(token, parts);
  auto principal = principal_of_claims(parts.claims, verdict.user, options);
  if (!principal) return principal;
  principal->valid_until = verdict.ends_at;
  verified_.put(digest) = {*principal, verdict.proof, options};
  return principal;
}

}  // namespace naru::broker
