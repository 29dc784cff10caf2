// broker/net/tls/tls_psk.cpp
//
// TlsContext's part for pre-shared keys (RFC 4279, and RFC 8446 section 2.2).
#include <cstring>
#include <utility>

#include "broker/net/tls/tls_context.hpp"
#include "broker/net/tls/tls_stream.hpp"

namespace naru::broker {
namespace {

// Returns 0, which ends the handshake, if there is no key or it does not fit.
unsigned copy_key(BytesView key, unsigned char* out, unsigned capacity) {
  if (key.empty() || key.size() > capacity) return 0;
  std::memcpy(out, key.data(), key.size());
  return static_cast<unsigned>(key.size());
}

unsigned find_psk(SSL* ssl, const char* identity, unsigned char* key, unsigned capacity) {
  if (identity == nullptr) return 0;
  auto* const stream = static_cast<TlsStream*>(SSL_get_app_data(ssl));
  return copy_key(stream->choose_psk(identity), key, capacity);
}

}  // namespace

void TlsContext::load_psks(const TlsSettings& settings, std::vector<TlsFault>& faults) {
  auto file = PskFile::load(settings.psk_file);
  if (!file) {
    const bool names_file = file.error().code != Errc::io;
    const std::string path = names_file ? "" : settings.psk_file + ": ";
    faults.push_back({"psk_hint", "psk_file " + path + file.error().text});
    return;
  }
  psks_ = std::move(*file);
  if (SSL_CTX_use_psk_identity_hint(context_, settings.psk_hint.c_str()) != 1) {
    faults.push_back({"psk_hint", "psk_hint is longer than 256 bytes"});
  }
  // A resumed session would skip the callback, and with it the identity and its revocation.
  SSL_CTX_set_options(context_, SSL_OP_NO_TICKET);
  SSL_CTX_set_psk_server_callback(context_, find_psk);
}

void TlsContext::use_client_psk(const TlsClientSettings& settings) {
  own_identity_ = settings.psk_identity;
  own_psk_ = settings.psk;
  SSL_CTX_set_app_data(context_, this);
  // No CA is trusted, so a server that offers a certificate instead fails the verification.
  SSL_CTX_set_psk_client_callback(
      context_, [](SSL* ssl, const char* /*hint*/, char* identity, unsigned identity_capacity,
                   unsigned char* key, unsigned capacity) {
        const auto* const self =
            static_cast<const TlsContext*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
        const Bytes& name = self->own_identity_;
        if (name.size() >= identity_capacity) return 0u;
        std::memcpy(identity, name.c_str(), name.size() + 1);
        return copy_key(self->own_psk_, key, capacity);
      });
}

}  // namespace naru::broker
