#include "broker/net/tls/ticket_deadline.hpp"

#include <algorithm>
#include <optional>

#include "broker/net/tls/tls_stream.hpp"
#include "storage/base/byte_reader.hpp"
#include "storage/base/byte_writer.hpp"

namespace naru::broker {

namespace {

// Returns nothing for a new session, and for a ticket from a release without deadlines.
std::optional<WallMillis> read_deadline(SSL_SESSION* session) {
  void* data = nullptr;
  std::size_t size = 0;
  if (SSL_SESSION_get0_ticket_appdata(session, &data, &size) != 1 || size != sizeof(WallMillis)) {
    return std::nullopt;
  }
  return ByteReader{BytesView{static_cast<const char*>(data), size}}.u64();
}

int on_ticket_issued(SSL* ssl, void* terms) {
  SSL_SESSION* const session = SSL_get_session(ssl);
  if (read_deadline(session)) return 1;  // A resumed session keeps its deadline.
  const WallMillis now = SystemClock{}.wall();
  WallMillis deadline = std::min(
      now + static_cast<WallMillis>(ticket_chain_age_max.count()),
      verified_until(SSL_get0_verified_chain(ssl), *static_cast<const TlsTerms*>(terms), now));
  if (static_cast<const TlsStream*>(SSL_get_app_data(ssl))->is_pinned()) deadline = 0;
  Bytes data;
  ByteWriter{data}.u64(deadline);
  return SSL_SESSION_set1_ticket_appdata(session, data.data(), data.size());
}

SSL_TICKET_RETURN on_ticket_received(SSL* ssl, SSL_SESSION* session,
                                     const unsigned char* /*key_name*/, std::size_t /*key_size*/,
                                     SSL_TICKET_STATUS status, void* /*terms*/) {
  const bool is_decrypted = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
  if (!is_decrypted || SystemClock{}.wall() >= read_deadline(session).value_or(0) ||
      static_cast<const TlsStream*>(SSL_get_app_data(ssl))
          ->is_withdrawn(SSL_SESSION_get0_peer(session))) {
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

}  // namespace

void enforce_ticket_deadlines(SSL_CTX* context, TlsTerms& terms) {
  SSL_CTX_set_timeout(context, static_cast<long>(ticket_chain_age_max / Seconds{1}));
  SSL_CTX_set_session_ticket_cb(context, on_ticket_issued, on_ticket_received, &terms);
}

}  // namespace naru::broker
