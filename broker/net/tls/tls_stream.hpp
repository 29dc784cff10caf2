// broker/net/tls/tls_stream.hpp
//
// TlsStream is our end of one TLS connection, the server's or (of a bridge) the client's: bytes of
// the socket go in, what they hide comes out, and the other way round.
//
// Edge only because OpenSSL is; it touches no socket (cluster/net/tls_pipe.hpp).
// Lives on: one shard at a time; may go to another between calls.
// Owned by: Channel or BridgeStream.
// Bounded by: limits::handshake_bytes until the handshake is done; one record later.
// Spec: RFC 5246 (1.2), RFC 8446 (1.3).
#pragma once

#include <memory>
#include <string>

#include "broker/auth/certificate_fields.hpp"
#include "broker/auth/device_credentials.hpp"
#include "broker/net/tls/tls_context.hpp"
#include "cluster/net/tls_pipe.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

class TlsStream {
 public:
  enum class State : std::uint8_t {
    handshake,
    ready,
    ended,   // The peer said goodbye.
    failed,  // failure() says why; what was answered (an alert) still has to be sent.
  };

  // The server's end. `devices` is null without a device CA, and must outlive the stream.
  explicit TlsStream(std::shared_ptr<const TlsContext> context,
                     const DeviceCredentials* devices = nullptr);
  // The client's: whom it calls; checks_name: the server's certificate must name that host.
  struct Called {
    std::string host;
    bool checks_name = true;
  };
  TlsStream(std::shared_ptr<const TlsContext> context, const Called& called);
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  // Takes all of `wire`. The result lies in `room`, which grows to the largest read and is only a
  // place to work in. What has to be answered is appended to `answer`.
  BytesView receive(BytesView wire, Bytes& room, Bytes& answer);
  // Appends `plain`, sealed, to `wire`. REQUIRES: state() is ready.
  void send(BytesView plain, Bytes& wire);
  void say_goodbye(Bytes& wire);

  State state() const { return state_; }
  bool is_established() const {
    return established_;
  }  // The handshake was done, whatever followed.
  const std::string& failure() const { return failure_; }
  PeerCertificate certificate() const;
  // What the client showed, where the handshake failed for it. What it says of itself is proven by
  // nothing.
  const PeerCertificate& refused() const { return refused_; }
  // Whether a context that came after this connection's own names its certificate as revoked,
  // or no longer has its pre-shared key.
  bool is_revoked_by(const TlsContext& later) const;

  // Returns the key of the identity that a client offers, or an empty one, and remembers it.
  BytesView choose_psk(BytesView identity);
  // Authenticated once the handshake is done. Empty without a pre-shared key.
  const Bytes& psk_identity() const { return psk_identity_; }

  // Returns true if the certificate is one of the device CA that is revoked or not registered.
  bool is_withdrawn(X509* certificate) const;
  // Returns true if the registry has revoked or removed the client's certificate.
  bool has_withdrawn_certificate() const;
  // Returns true if only the registry vouches for the client's certificate. Such a session is not
  // resumed: once the registry has forgotten the certificate, it would pass for a verified one.
  bool is_pinned() const { return is_pinned_; }

  // What OpenSSL asks while it verifies a client.
  static int on_verified(int is_good, X509_STORE_CTX* verified);

 private:
  void fail(std::string why);
  void note(int result);
  // Returns OpenSSL's verdict on one step of the verification, as the device registry amends it.
  bool check_device(bool is_good, X509_STORE_CTX* verified);

  std::shared_ptr<const TlsContext> context_;
  const DeviceCredentials* devices_;
  cluster::TlsPipe pipe_;
  State state_ = State::handshake;
  bool established_ = false;
  bool has_ticket_ = false;  // The client, to resume with.
  bool is_pinned_ = false;
  std::size_t handshake_bytes_ = 0;
  std::string failure_;
  PeerCertificate refused_;
  Bytes psk_identity_;
};

}  // namespace naru::broker
