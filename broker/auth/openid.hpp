// broker/auth/openid.hpp
//
// The documents of OpenID Connect's code flow with PKCE, as its client reads and writes them.
//
// No IO. Any thread. The HTTP caller bounds each document to 256 KiB.
// Spec: OpenID Connect Core 3.1 and Discovery 4, RFC 6749, RFC 7636.
#pragma once

#include <initializer_list>
#include <utility>

#include "storage/base/bytes.hpp"
#include "storage/base/result.hpp"

namespace naru::broker {

struct ProviderMetadata {
  Bytes authorization_endpoint, token_endpoint, jwks_uri;
  Bytes revocation_endpoint;  // Empty if the provider has none.
  bool offers_offline_access = false;
};

Bytes discovery_url(BytesView issuer);
// Fails unless the document is that of this issuer. An https issuer must have https endpoints.
Result<ProviderMetadata> parse_provider_metadata(BytesView json, BytesView issuer);

struct IssuedTokens {
  Bytes access_token, id_token, refresh_token;  // Each is empty if the provider has sent none.
};

// Errc::refused: the provider has denied the grant. Errc::unavailable: it has failed.
Result<IssuedTokens> parse_token_response(int status, BytesView json);

// Returns why this ID token does not answer a login with this nonce, or null. Its signature, issuer
// and times are a matter of TokenCheck.
const char* find_id_token_fault(BytesView token, BytesView client_id, BytesView nonce);

// Returns the pairs as a query or a form. It leaves out those with an empty value.
Bytes encode_form(std::initializer_list<std::pair<BytesView, BytesView>> fields);

}  // namespace naru::broker
