// broker/net/tls/tls_terms.hpp
//
// A TlsTerm says how long one of the things holds that TLS rests on: the certificate of a listener
// or a bridge, an authority, a list of revoked certificates.
//
// terms_of is an edge (OpenSSL), called once for a context; concerns_of is pure. Any thread.
// Bounded by: one term for each certificate and list in the files of a listener or a bridge.
// Spec: RFC 5280 sections 4.1.2.5, 5.1.2.4, 5.1.2.5.
#pragma once

#include <limits>
#include <string>
#include <vector>

#include <openssl/ssl.h>

#include "storage/base/clock.hpp"

namespace naru::broker {

struct TlsSettings;

struct TlsTerm {
  enum class Kind : std::uint8_t {
    certificate,
    chain,      // Behind the certificate, of the authority that signed it.
    authority,  // Whose certificates of clients are trusted.
    list,
    no_list,             // There should be one.
    bridge_certificate,  // With which a bridge calls.
    bridge_chain,
    bridge_authority,  // Verifies the remote broker.
  };
  static constexpr WallMillis no_end = std::numeric_limits<WallMillis>::max();

  Kind kind = Kind::certificate;
  std::string file;
  std::string name;  // Whose it is, as RFC 2253 has it; of a list, who made it.
  WallMillis from = 0, until = no_end;
};
using TlsTerms = std::vector<TlsTerm>;

// Of what has been loaded into a server's context.
TlsTerms terms_of(SSL_CTX* context, const TlsSettings& settings);
// The same for a bridge. Call it before the system's CAs are loaded into the context.
TlsTerms terms_of_bridge(SSL_CTX* context, const TlsSettings& settings);

// Returns the time at which a client's verified chain stops being valid: the earliest expiry of its
// certificates and of the CRL in `terms` that covers the client. Returns no_end for a null chain.
WallMillis verified_until(const STACK_OF(X509) * chain, const TlsTerms& terms, WallMillis now);

// What an operator should know, and do something about.
struct TlsConcern {
  std::string key;   // Of the configuration.
  std::string text;  // Key and file, what is wrong since when, what to do.
  // Set if it is not valid now; clear if it expires soon or is missing. Never set for a bridge's
  // CA: the remote broker needs only one in the file, and a bridge reports a failed handshake.
  bool is_off = false;
};
// Nothing is said of what another one replaces: of the same kind and name, and holding longer.
std::vector<TlsConcern> concerns_of(const TlsTerms& terms, WallMillis now);

// The first expiry among the certificates or CRLs that one option names.
struct TlsExpiry {
  std::string key;  // Of the configuration.
  WallMillis at = 0;
};
// Leaves out the terms that another one replaces, as concerns_of() does.
std::vector<TlsExpiry> expiries_of(const TlsTerms& terms, WallMillis now);

}  // namespace naru::broker
