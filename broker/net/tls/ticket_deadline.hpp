// broker/net/tls/ticket_deadline.hpp
//
// Limits how long a client can resume TLS sessions without a full handshake. OpenSSL verifies no
// certificate at a resumption, and in TLS 1.3 each resumption yields a new ticket with a new
// lifetime. So the first ticket of a session carries a deadline, and later tickets inherit it.
//
// Edge (OpenSSL, the wall clock). The callbacks run on any shard and keep no state.
// Spec: RFC 8446 section 4.6.1.
#pragma once

#include <openssl/ssl.h>

#include "broker/net/tls/tls_terms.hpp"

namespace naru::broker {

// The longest time from a full handshake to a resumption that descends from it. It is also the
// lifetime of a ticket, and the greatest one that TLS 1.3 allows. A connection gets only one
// ticket, which must outlast the days that a parked car stays connected.
inline constexpr Millis ticket_chain_age_max = std::chrono::days{7};

// Makes a server context ignore a ticket after its deadline, which causes a full handshake. The
// deadline is ticket_chain_age_max after the full handshake, or verified_until() if that is
// earlier. A ticket is also ignored once the device CA has revoked its certificate.
// REQUIRES: `terms` outlives the context's connections, and each of them is a TlsStream.
void enforce_ticket_deadlines(SSL_CTX* context, TlsTerms& terms);

}  // namespace naru::broker
