// broker/auth/token_keys.hpp
//
// TokenKeys verifies signatures of tokens with the keys of one file: a secret for HS256, or public
// keys for RS256, PS256 and ES256. A key serves only the algorithms of its type, so no token can
// make a public key pass for a secret.
//
// Lives on any thread; nothing changes after it was read, and a reload makes new ones. OpenSSL
// stays in token_keys.cpp. Owned by the gate.
// Bounded by limits::token_key_file_bytes and token_keys; a signature costs each key of its
// algorithm, about 0.1 ms at most. Spec: RFC 7518 section 3.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/auth/token.hpp"
#include "storage/base/result.hpp"

struct evp_pkey_st;

namespace naru::broker {

class TokenKeys {
 public:
  // The file is the secret, but for a line end behind it.
  static Result<TokenKeys> load_secret(const std::string& path);
  // PEM: public keys and certificates, RSA or P-256, as many as are valid at a time.
  static Result<TokenKeys> load_public(const std::string& path);
  static Result<TokenKeys> parse_secret(std::string_view text);
  static Result<TokenKeys> parse_public(std::string_view text);
  // Reads a JSON Web Key Set. Keys that cannot verify RS256, PS256 or ES256 are left out.
  static Result<TokenKeys> parse_key_set(std::string_view text);

  // Stands for the key that signed it; 0: none of these.
  std::uint64_t signer_of(const TokenParts& token) const;
  bool has(std::uint64_t signer) const;
  bool has_all_of(const TokenKeys& other) const;
  std::size_t size() const { return keys_.size(); }

 private:
  struct Key {
    TokenAlgorithm algorithm = TokenAlgorithm::hs256;
    std::uint64_t name = 0;
    Bytes secret;                           // HS256.
    std::shared_ptr<evp_pkey_st> verifier;  // The others.
    bool also_ps256 = false;                // Set for an RSA key that does not name its algorithm.
  };
  static Result<Key> key_of(std::shared_ptr<evp_pkey_st> verifier);

  std::vector<Key> keys_;
};

}  // namespace naru::broker
