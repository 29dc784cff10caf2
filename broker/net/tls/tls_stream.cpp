#include "broker/net/tls/tls_stream.hpp"

#include <algorithm>
#include <utility>

#include <openssl/err.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "storage/base/check.hpp"
#include "storage/base/limits.hpp"

namespace naru::broker {

TlsStream::TlsStream(std::shared_ptr<const TlsContext> context, const DeviceCredentials* devices)
    : context_(std::move(context)), devices_(devices), pipe_(context_->get()) {
  SSL_set_app_data(pipe_.get(), this);
  SSL_set_accept_state(pipe_.get());
}

TlsStream::TlsStream(std::shared_ptr<const TlsContext> context, const Called& called)
    : TlsStream(std::move(context)) {
  SSL_set_connect_state(pipe_.get());
  X509_VERIFY_PARAM* const wanted = SSL_get0_param(pipe_.get());
  const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(wanted, called.host.c_str()) == 1;
  if (is_address && !called.checks_name) X509_VERIFY_PARAM_set1_ip(wanted, nullptr, 0);
  if (is_address) return;
  SSL_set_tlsext_host_name(pipe_.get(), called.host.c_str());
  if (called.checks_name) SSL_set1_host(pipe_.get(), called.host.c_str());
}

BytesView TlsStream::receive(BytesView wire, Bytes& room, Bytes& answer) {
  if (state_ == State::handshake) {
    if (handshake_bytes_ > limits::handshake_bytes) fail("the handshake is too long");
    handshake_bytes_ += wire.size();
  }
  if (state_ == State::ended || state_ == State::failed) return {};
  const auto [plain, result] = pipe_.receive(wire, room, answer);
  if (state_ == State::handshake && SSL_is_init_finished(pipe_.get()) == 1) {
    state_ = State::ready;
    established_ = true;
  }
  note(result);
  return plain;
}

void TlsStream::note(int result) {
  switch (SSL_get_error(pipe_.get(), result)) {
    case SSL_ERROR_WANT_READ: return;
    case SSL_ERROR_ZERO_RETURN: state_ = State::ended; return;
    default: break;
  }
  const char* const text = ERR_reason_error_string(ERR_peek_last_error());
  std::string why = text == nullptr ? "TLS failed" : text;
  const long verdict = SSL_get_verify_result(pipe_.get());
  if (verdict != X509_V_OK) why.append(": ").append(X509_verify_cert_error_string(verdict));
  fail(std::move(why));
}

// Once it has failed, OpenSSL has the certificate no more.
int TlsStream::on_verified(int is_good, X509_STORE_CTX* verified) {
  const int place = SSL_get_ex_data_X509_STORE_CTX_idx();
  const SSL* const ssl = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(verified, place));
  X509* const shown = X509_STORE_CTX_get0_cert(verified);
  if (ssl == nullptr || shown == nullptr) return is_good;
  auto* const stream = static_cast<TlsStream*>(SSL_get_app_data(ssl));
  if (stream->check_device(is_good != 0, verified)) return 1;
  if (X509_up_ref(shown) == 1) stream->refused_ = PeerCertificate{shown};
  return 0;
}

bool TlsStream::check_device(bool is_good, X509_STORE_CTX* verified) {
  const bool is_leaf = X509_STORE_CTX_get_error_depth(verified) == 0;
  if (devices_ == nullptr || (is_good && !is_leaf)) return is_good;
  const auto credential = devices_->find_certificate(X509_STORE_CTX_get0_cert(verified));
  if (!credential) return is_good;
  if (!credential->is_active) {
    const bool is_known = !credential->name.empty();
    X509_STORE_CTX_set_error(verified,
                             is_known ? X509_V_ERR_CERT_REVOKED : X509_V_ERR_CERT_REJECTED);
    return false;
  }
  if (is_good) return true;
  const int error = X509_STORE_CTX_get_error(verified);
  const bool is_about_leaf =
      is_leaf && (error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID ||
                  error == X509_V_ERR_CERT_REVOKED);
  // An imported certificate needs no chain where the device CA is trusted: the registry has its
  // fingerprint. The registry also replaces a CRL.
  const bool is_pinned =
      credential->is_imported && !is_about_leaf &&
      std::ranges::any_of(context_->terms(), [this](const TlsTerm& term) {
        return term.kind == TlsTerm::Kind::authority && term.name == devices_->authority_name();
      });
  if (!is_pinned && error != X509_V_ERR_UNABLE_TO_GET_CRL) return false;
  is_pinned_ = is_pinned_ || credential->is_imported;
  X509_STORE_CTX_set_error(verified, X509_V_OK);
  return true;
}

bool TlsStream::is_withdrawn(X509* certificate) const {
  if (devices_ == nullptr || certificate == nullptr) return false;
  const auto credential = devices_->find_certificate(certificate);
  return credential && !credential->is_active;
}

bool TlsStream::has_withdrawn_certificate() const {
  if (devices_ == nullptr) return false;
  const PeerCertificate shown = certificate();
  if (!shown) return false;
  const auto credential = devices_->find_certificate(shown.get());
  return credential ? !credential->is_active : is_pinned_;
}

void TlsStream::fail(std::string why) {
  state_ = State::failed;
  failure_ = std::move(why);
  ERR_clear_error();
}

void TlsStream::send(BytesView plain, Bytes& wire) {
  NARU_CHECK(state_ == State::ready);
  if (plain.empty()) return;
  // With the first answer and not before it: a record of its own makes paho's C library think that
  // its WebSocket is open.
  if (!std::exchange(has_ticket_, true) && !context_->uses_psk())
    SSL_new_session_ticket(pipe_.get());
  const int result = pipe_.send(plain, wire);
  if (result <= 0) note(result);
}

void TlsStream::say_goodbye(Bytes& wire) {
  if (state_ == State::ready || state_ == State::ended) pipe_.say_goodbye(wire);
}

BytesView TlsStream::choose_psk(BytesView identity) {
  const BytesView key = context_->psk_of(identity);
  if (!key.empty()) psk_identity_ = identity;
  return key;
}

PeerCertificate TlsStream::certificate() const {
  return PeerCertificate{SSL_get1_peer_certificate(pipe_.get())};
}

bool TlsStream::is_revoked_by(const TlsContext& later) const {
  if (context_.get() == &later) return false;  // The handshake has looked.
  if (!psk_identity_.empty()) return later.psk_of(psk_identity_) != context_->psk_of(psk_identity_);
  const PeerCertificate mine = certificate();
  return mine && later.revokes(mine.get());
}

}  // namespace naru::broker
