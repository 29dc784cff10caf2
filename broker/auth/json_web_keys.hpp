// broker/auth/json_web_keys.hpp
//
// Reads a JSON Web Key Set, as an identity provider publishes it.
//
// No IO. Any thread. Bounded by limits::token_keys.
// Spec: RFC 7517; RFC 7518 sections 6.2.1 and 6.3.1.
#pragma once

#include <optional>
#include <vector>

#include "broker/auth/token.hpp"
#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct PublishedKey {
  Bytes der;                                      // A SubjectPublicKeyInfo.
  std::optional<TokenAlgorithm> rsa_algorithm{};  // Set if an RSA key names its algorithm.
};

// Returns the set's RSA and P-256 signature keys. Other keys and malformed ones are left out, as
// RFC 7517 section 5 asks.
Result<std::vector<PublishedKey>> public_keys_of_set(BytesView text);

}  // namespace naru::broker
