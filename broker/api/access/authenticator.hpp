// broker/api/access/authenticator.hpp
//
// Authenticator finds the principal of a bearer credential, which is an API token or a JWT.
//
// Used on shard 0. Owned by a listener's ApiGuard; the mirror must outlive it. Bounded by the
// tokens in the record set, and by a cache of 2,048 JWTs.
#pragma once

#include "broker/auth/token_check.hpp"
#include "broker/net/http/http_message.hpp"
#include "broker/records/record_mirror.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "storage/base/recent_map.hpp"

namespace naru::broker {

struct Principal {
  Bytes name;  // "token:NAME" or "jwt:SUBJECT".
  Role role = Role::none;
  Bytes devices;                // As ApiToken::devices.
  bool is_stale = false;        // Set if this node may have missed the token's revocation.
  bool has_no_devices = false;  // Set if a JWT lacks the claim of jwt_devices_claim.
  std::vector<Bytes> commands{}, groups{};  // As in ApiToken.
  // As in HttpGrant.
  Bytes token_id{};
  WallMillis expires_at = 0;
  std::uint64_t records_version = 0;
  std::optional<GrantedTimes> times{};
  WallMillis valid_until = 0;  // Of a JWT.
};

// Returns an empty string unless the header has the scheme Bearer, in any case.
BytesView bearer_credential(BytesView header);

class Authenticator {
 public:
  struct JwtSource {
    std::function<TokenCheck(BytesView token)> check;  // With the keys that are in force.
    std::function<void()> on_unknown_key;              // The issuer may have added a key.
  };

  Authenticator(const RecordMirror& mirror, JwtSource jwt)
      : mirror_(mirror), jwt_(std::move(jwt)) {}

  // Errc::refused: the credential is wrong. Errc::unavailable: it cannot be checked now.
  // Unless `may_verify` is set, no signature is verified, and only a JWT in the cache is accepted.
  Result<Principal> authenticate(BytesView credential, WallMillis now, bool may_verify);
  // The same for a request with an AWS signature. Unless `has_body` is set, only its access key is
  // checked.
  Result<Principal> authenticate_signed(const HttpRequest& request, WallMillis now, bool has_body);
  // Returns true if this is a JWT that says it is of a staff login. Nothing is verified.
  bool is_of_staff(BytesView token) const { return jwt_.check(token).rule().is_for_staff; }
  // Returns true if no key in force has signed the JWT, and asks for the issuer's newest keys.
  bool lacks_key(BytesView token, WallMillis now) const;

 private:
  struct VerifiedJwt {
    Principal principal;
    std::uint64_t proof = 0;
    ApiClaimOptions options;
  };

  Result<void> index_tokens();
  Result<Principal> principal_of(const ApiToken& token, WallMillis now) const;
  Result<Principal> check_token(BytesView secret, WallMillis now);
  Result<Principal> check_jwt(BytesView token, WallMillis now, bool may_verify);
  // Does not consider logouts.
  Result<Principal> verify_jwt(const TokenCheck& check, BytesView token, WallMillis now,
                               bool may_verify);

  const RecordMirror& mirror_;
  JwtSource jwt_;
  storage::Definitions indexed_;                   // What `tokens_` was made from.
  std::map<Bytes, ApiToken> tokens_;               // By digest, and by AWS access key.
  RecentMap<Bytes, VerifiedJwt> verified_{1'024};  // By digest.
};

}  // namespace naru::broker
