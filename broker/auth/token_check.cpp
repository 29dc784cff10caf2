#include "broker/auth/token_check.hpp"

#include <functional>

namespace naru::broker {

TokenCheck::Verdict TokenCheck::judge(BytesView token, std::optional<BytesView> user,
                                      WallMillis now) const {
  TokenParts parts;
  if (const char* const why = decode_token(token, parts)) return {why};
  const auto& keys = parts.algorithm == TokenAlgorithm::hs256 ? secret_ : keys_;
  std::uint64_t signer = keys ? keys->signer_of(parts) : 0;
  if (signer == 0 && key_set_) signer = key_set_->signer_of(parts);
  if (signer == 0) {
    const bool lacks_keys = has_key_set_ && !key_set_ && parts.algorithm != TokenAlgorithm::hs256;
    const char* const unfetched = rule_.is_for_staff
                                      ? "the keys of oidc_issuer have not been fetched yet"
                                      : "the keys of jwt_jwks_url have not been fetched yet";
    return {.why = lacks_keys ? unfetched : "JWT signature matches no configured key",
            .is_key_unknown = true,
            .lacks_keys = lacks_keys};
  }
  TokenClaims claims;
  if (const char* const why = judge_claims(parts.claims, rule_, now, claims)) return {why};
  if (user && *user != claims.user) return {"JWT is for a different user"};
  return {.user = std::move(claims.user),
          .ends_at = claims.ends_at,
          .proof = signer ^ (claims.role.role == Role::none ? salt() : role_salt()),
          .acl = std::move(claims.acl),
          .claims = std::move(claims.values),
          .role = std::move(claims.role)};
}

bool TokenCheck::has(std::uint64_t proof) const {
  const auto has_key = [this](std::uint64_t signer) {
    return (secret_ && secret_->has(signer)) || (keys_ && keys_->has(signer)) ||
           (key_set_ && key_set_->has(signer));
  };
  return has_key(proof ^ salt()) || has_key(proof ^ role_salt());
}

std::uint64_t TokenCheck::role_salt() const {
  std::string options = rule_.api.jwt_role_claim + '\n' + rule_.api.jwt_devices_claim;
  for (const std::string& line : rule_.api.jwt_role_map) options.append("\n").append(line);
  return salt() ^ (std::hash<std::string>{}(options) & ~std::uint64_t{1});
}

std::uint64_t TokenCheck::salt() const {
  const std::string rule =
      rule_.issuer + '\n' + rule_.audience + '\n' + rule_.username_claim + "\ntoken";
  return std::hash<std::string>{}(rule) & ~std::uint64_t{1};
}

}  // namespace naru::broker
