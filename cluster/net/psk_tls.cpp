#include "cluster/net/psk_tls.hpp"

#include <algorithm>

#include <openssl/err.h>
#include <openssl/hmac.h>

#include "storage/base/check.hpp"

namespace naru::cluster {
namespace {

constexpr unsigned char aes_128_gcm_sha256[] = {0x13, 0x01};
constexpr std::size_t key_id_bytes = 4;

const unsigned char* raw(BytesView bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// Gossip is sealed with others from the same shared key.
Bytes derived_key(BytesView secret, BytesView label) {
  Bytes key(EVP_MAX_MD_SIZE, '\0');
  unsigned size = 0;
  NARU_CHECK(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()), raw(label),
                  label.size(), reinterpret_cast<unsigned char*>(key.data()), &size) != nullptr);
  key.resize(size);
  return key;
}

SSL_SESSION* new_session(SSL* ssl, const Bytes& secret) {
  SSL_SESSION* const session = SSL_SESSION_new();
  const SSL_CIPHER* const cipher = SSL_CIPHER_find(ssl, aes_128_gcm_sha256);
  NARU_CHECK(session != nullptr && cipher != nullptr &&
             SSL_SESSION_set1_master_key(session, raw(secret), secret.size()) == 1 &&
             SSL_SESSION_set_cipher(session, cipher) == 1 &&
             SSL_SESSION_set_protocol_version(session, TLS1_3_VERSION) == 1);
  return session;
}

// Returns the identity that find_session() has stored in the session that the handshake has used.
BytesView proved_identity(SSL* ssl) {
  void* data = nullptr;
  std::size_t size = 0;
  SSL_SESSION_get0_ticket_appdata(SSL_get_session(ssl), &data, &size);
  return {static_cast<const char*>(data), size};
}

}  // namespace

JoinCredential derive_join_credential(const SealKey& key, BytesView token_id) {
  return {key.id, Bytes{token_id}, derived_key(key.secret, Bytes{"naru join 1 "}.append(token_id))};
}

PskContext::PskContext(const JoinCredential& credential) : context_(SSL_CTX_new(TLS_method())) {
  NARU_CHECK(context_ != nullptr);
  keys_.push_back({{}, credential.secret});
  ByteWriter{keys_.back().id}.u32(credential.key_id);
  keys_.back().id += credential.token_id;
  configure();
}

PskContext::PskContext(const std::vector<SealKey>& keys) : context_(SSL_CTX_new(TLS_method())) {
  NARU_CHECK(!keys.empty() && keys.size() <= 2 && context_ != nullptr);
  for (const SealKey& key : keys) {
    NARU_CHECK(key.secret.size() == seal_key_bytes);
    keys_.push_back({{}, derived_key(key.secret, "naru link 1"), key});
    ByteWriter{keys_.back().id}.u32(key.id);
  }
  configure();
}

void PskContext::configure() {
  SSL_CTX_set_min_proto_version(context_, TLS1_3_VERSION);
  NARU_CHECK(SSL_CTX_set_ciphersuites(context_, "TLS_AES_128_GCM_SHA256") == 1);
  SSL_CTX_set_options(context_, SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context_, SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_session_cache_mode(context_, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context_, 0);
  SSL_CTX_set_app_data(context_, this);
  SSL_CTX_set_psk_use_session_callback(context_, &use_session);
  SSL_CTX_set_psk_find_session_callback(context_, &find_session);
}

PskContext::~PskContext() { SSL_CTX_free(context_); }

int PskContext::use_session(SSL* ssl, const EVP_MD*, const unsigned char** id, std::size_t* size,
                            SSL_SESSION** session) {
  const auto* const self = static_cast<PskContext*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
  const Key& key = self->keys_.front();
  *id = raw(key.id);
  *size = key.id.size();
  *session = new_session(ssl, key.secret);
  return 1;
}

int PskContext::find_session(SSL* ssl, const unsigned char* id, std::size_t size,
                             SSL_SESSION** session) {
  const auto* const self = static_cast<PskContext*>(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)));
  const BytesView wanted{reinterpret_cast<const char*>(id), size};
  const auto found = std::ranges::find(self->keys_, wanted.substr(0, key_id_bytes), &Key::id);
  *session = nullptr;
  if (found == self->keys_.end()) return 1;
  const BytesView token_id = wanted.substr(key_id_bytes);
  *session = new_session(ssl, token_id.empty()
                                  ? found->secret
                                  : derive_join_credential(found->cluster_key, token_id).secret);
  // A caller can offer several identities, so only the session knows which one was proved.
  NARU_CHECK(SSL_SESSION_set1_ticket_appdata(*session, id, size) == 1);
  return 1;
}

PskStream::PskStream(std::shared_ptr<const PskContext> context, bool is_caller)
    : context_(std::move(context)), pipe_(context_->get()) {
  if (is_caller) {
    SSL_set_connect_state(pipe_.get());
    SSL_set_verify(pipe_.get(), SSL_VERIFY_PEER, nullptr);  // No certificate is trusted.
  } else {
    SSL_set_accept_state(pipe_.get());
  }
}

BytesView PskStream::receive(BytesView wire, Bytes& room, Bytes& answer) {
  if (state_ == State::handshake) handshake_size_ += wire.size();
  if (state_ == State::failed) return {};
  const auto [plain, result] = pipe_.receive(wire, room, answer);
  note(result);
  if (state_ == State::handshake) finish_handshake();
  return state_ == State::handshake ? BytesView{} : plain;
}

// A session that was "reused" is one of a shared key; anything else has proved nothing.
void PskStream::finish_handshake() {
  if (SSL_is_init_finished(pipe_.get()) == 1) {
    bool is_proved = SSL_session_reused(pipe_.get()) == 1;
    if (is_proved && SSL_is_server(pipe_.get()) == 1) {
      const BytesView identity = proved_identity(pipe_.get());
      is_proved = identity.size() >= key_id_bytes;
      if (is_proved) token_id_ = identity.substr(key_id_bytes);
    }
    state_ = is_proved ? State::ready : State::failed;
    if (!is_proved) failure_ = "the peer does not use the cluster key";
  } else if (handshake_size_ > handshake_bytes) {
    state_ = State::failed;
    failure_ = "the handshake is too long";
  }
}

void PskStream::note(int result) {
  const int error = SSL_get_error(pipe_.get(), result);
  if (error == SSL_ERROR_WANT_READ) return;
  state_ = State::failed;
  if (error == SSL_ERROR_ZERO_RETURN) return;
  const char* const text = ERR_reason_error_string(ERR_peek_last_error());
  failure_ = text == nullptr ? "TLS failed" : text;
  ERR_clear_error();
}

void PskStream::send(BytesView plain, Bytes& wire) {
  NARU_CHECK(state_ == State::ready);
  if (plain.empty()) return;
  const int result = pipe_.send(plain, wire);
  if (result <= 0) note(result);
}

}  // namespace naru::cluster
