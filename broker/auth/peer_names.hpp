// broker/auth/peer_names.hpp
//
// What TLS and HTTPS establish about a client before its CONNECT. No IO. A value.
#pragma once

#include "broker/auth/certificate_fields.hpp"

namespace naru::broker {

// What else is known of who connects; most are nobody until they say so.
struct PeerNames {
  Bytes user;         // Whom the certificate names; empty: nobody.
  Bytes common_name;  // Of the certificate; empty: it has none.
  PeerCertificate certificate;
  bool is_https = false;   // Set if the packets are made from HTTPS requests.
  bool is_pinned = false;  // Set if only the device registry vouches for the certificate.
};

}  // namespace naru::broker
