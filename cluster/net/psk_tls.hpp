// cluster/net/psk_tls.hpp
//
// TLS 1.3 between nodes that share a key, and need no certificates: the key proves both ends, and
// an exchange of ephemeral keys hides what was said from whoever learns the shared one later.
//
//   PskContext  what all connections have in common: one or two keys, the first for calling
//   PskStream   one end of one connection: bytes of the socket go in, what they hide comes out
//
// Edge only because OpenSSL is; neither touches a socket. One thread.
// Owned by Peers and each PskStream together; a PskStream by its Transport.
// Bounded: handshake_bytes until both are proved, one record later.
// Spec: RFC 8446, sections 2.2 and 4.2.11.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <openssl/ssl.h>

#include "cluster/net/tls_pipe.hpp"
#include "cluster/wire/seal.hpp"
#include "storage/base/bytes.hpp"

namespace naru::cluster {

// Lets a machine without the cluster key call a member, only to ask for a join. The handshake names
// the key and the token's id, so a member derives the secret again without any state.
struct JoinCredential {
  std::uint32_t key_id = 0;
  Bytes token_id;  // Not empty, and not secret.
  Bytes secret;
};
JoinCredential derive_join_credential(const SealKey& key, BytesView token_id);

class PskContext {
 public:
  // REQUIRES: secrets of seal_key_bytes with different ids.
  explicit PskContext(const std::vector<SealKey>& keys);
  explicit PskContext(const JoinCredential& credential);  // Only for calling.
  ~PskContext();
  PskContext(const PskContext&) = delete;
  PskContext& operator=(const PskContext&) = delete;

  SSL_CTX* get() const { return context_; }

 private:
  struct Key {
    Bytes id;  // Its number, four bytes, and then the token's id of a JoinCredential.
    Bytes secret;
    SealKey cluster_key{};
  };
  void configure();
  static int use_session(SSL* ssl, const EVP_MD* digest, const unsigned char** id,
                         std::size_t* size, SSL_SESSION** session);
  static int find_session(SSL* ssl, const unsigned char* id, std::size_t size,
                          SSL_SESSION** session);

  SSL_CTX* context_;
  std::vector<Key> keys_;
};

class PskStream {
 public:
  enum class State : std::uint8_t { handshake, ready, failed };
  static constexpr std::size_t handshake_bytes = 16 * 1024;

  PskStream(std::shared_ptr<const PskContext> context, bool is_caller);

  // Takes all of `wire`; a caller begins with nothing. The result lies in `room`, which grows to
  // the largest read. What has to be answered is appended to `answer`.
  BytesView receive(BytesView wire, Bytes& room, Bytes& answer);
  // Appends `plain`, sealed, to `wire`. REQUIRES: state() is ready.
  void send(BytesView plain, Bytes& wire);

  State state() const { return state_; }
  // Why it failed. Empty: the peer said goodbye.
  const std::string& failure() const { return failure_; }
  // Not empty if the peer has called with a JoinCredential. That peer lacks the cluster key.
  const Bytes& token_id() const { return token_id_; }

 private:
  void finish_handshake();
  void note(int result);

  std::shared_ptr<const PskContext> context_;
  TlsPipe pipe_;
  State state_ = State::handshake;
  std::size_t handshake_size_ = 0;
  std::string failure_;
  Bytes token_id_;
};

}  // namespace naru::cluster
