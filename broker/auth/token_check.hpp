// broker/auth/token_check.hpp
//
// TokenCheck is what one listener asks of a token: a signature by one of its keys, and claims that
// keep its rule.
//
// Sans-IO; pure. Lives on any thread; a value, which shares its keys. Owned by the gate.
// Bounded by: as tokens and keys are.
#pragma once

#include <memory>
#include <optional>

#include "broker/auth/token.hpp"
#include "broker/auth/token_keys.hpp"

namespace naru::broker {

class TokenCheck {
 public:
  struct Verdict {
    const char* why = nullptr;  // Refused; null: admitted.
    Bytes user{};
    WallMillis ends_at = 0;
    std::uint64_t proof = 0;  // Stands for key and rule.
    std::shared_ptr<const Acl> acl{};
    NamedValues claims{};
    TokenRole role{};
    bool is_key_unknown = false;  // Refused because no key matches the signature.
    bool lacks_keys = false;      // The same, and the key set has never been fetched.
  };

  TokenCheck() = default;  // Takes none.
  TokenCheck(TokenRule rule, std::shared_ptr<const TokenKeys> secret,
             std::shared_ptr<const TokenKeys> keys)
      : rule_(std::move(rule)), secret_(std::move(secret)), keys_(std::move(keys)) {}

  // Also accepts the keys of jwt_jwks_url, which are null until they have been fetched.
  void use_key_set(std::shared_ptr<const TokenKeys> keys) {
    has_key_set_ = true;
    key_set_ = std::move(keys);
  }

  bool is_on() const { return secret_ || keys_ || has_key_set_; }
  const TokenRule& rule() const { return rule_; }
  Verdict judge(BytesView token, std::optional<BytesView> user, WallMillis now) const;
  // Whether that key and that rule still hold.
  bool has(std::uint64_t proof) const;

 private:
  std::uint64_t salt() const;  // Of proofs; changes with the rule.
  // For a token with a role. It also changes with the options that give roles.
  std::uint64_t role_salt() const;

  TokenRule rule_;
  std::shared_ptr<const TokenKeys> secret_, keys_, key_set_;
  bool has_key_set_ = false;
};

}  // namespace naru::broker
