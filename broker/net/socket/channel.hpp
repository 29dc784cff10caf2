// broker/net/socket/channel.hpp
//
// Channel is what stands between a socket and MQTT where that is not nothing: the PROXY header, TLS
// and WebSocket or HTTPS, in this order. A socket without such layers has no Channel.
//
// Edge (OpenSSL), but touches no socket: bytes in, bytes out, `unsent` for the wire.
// Lives on:   one shard; handed to another together with the socket, between calls.
// Owned by:   Socket.
// Bounded by: the limits of each layer; `unsent`: beyond 64 KiB nothing is read.
//
//   opening --(all handshakes are done)--> open --(either side, or a fault)--> over
#pragma once

#include <memory>
#include <optional>

#include "broker/auth/peer_names.hpp"
#include "broker/mqtt/transport/packet_frames.hpp"
#include "broker/mqtt/transport/websocket_frames.hpp"
#include "broker/mqtt/transport/websocket_upgrade.hpp"
#include "broker/net/socket/https_publisher.hpp"
#include "broker/net/socket/listener.hpp"
#include "broker/net/tls/tls_stream.hpp"
#include "storage/base/bytes.hpp"

namespace naru::broker {

// Where a shard's channels work, one at a time.
struct ChannelBuffers {
  Bytes header, decrypted, request, data, frames;
};

class Channel {
 public:
  // Null where the listener has no layers. `peer` is the address of the socket's other end.
  static std::unique_ptr<Channel> of(const Listener& listener, BytesView peer);
  Channel(const Listener& listener, BytesView peer);

  // What came from the socket. Returns MQTT's bytes, valid until the next call with the same
  // buffers.
  BytesView receive(BytesView wire, ChannelBuffers& buffers);
  // MQTT's bytes, to `unsent`. Returns how many it took: perhaps all but the start of the last
  // packet. REQUIRES: is_open().
  std::size_t send(BytesView output, ChannelBuffers& buffers);
  // The last words, to `unsent`.
  void say_goodbye();

  bool shakes_hands() const { return tls_ && tls_->state() == TlsStream::State::handshake; }
  bool has_opened() const { return opened_; }  // And may be over again.
  bool is_open() const { return opened_ && !over_; }
  bool is_over() const { return over_; }
  // Why it is over; empty: the peer ended it.
  const Bytes& failure() const { return failure_; }
  // The certificate of a client that it failed for; null: it did not.
  const PeerCertificate* refused() const {
    return tls_ && tls_->refused() ? &tls_->refused() : nullptr;
  }
  bool wants_input() const { return !over_ && unsent.size() <= unsent_most; }
  // Returns the client's address according to its proxy, or an empty string. A trusted proxy that
  // names no client in its WebSocket request counts as the client.
  const Bytes& address() const { return address_; }
  // Who the client proved to be, once it has opened.
  PeerNames names(IdentityFrom from) const;
  bool is_revoked_by(const TlsContext& later) const { return tls_ && tls_->is_revoked_by(later); }

  Bytes unsent;

 private:
  static constexpr std::size_t unsent_most = 64 * 1024;

  struct Websocket {
    Bytes request;  // Until it is whole.
    bool upgraded = false;
    transport::WebsocketDecoder decoder;
    transport::PacketFrames frames;
    std::shared_ptr<void> file_reservation{};  // See HttpDirectory::Response.
  };

  BytesView skip_header(BytesView wire, ChannelBuffers& buffers);
  void take_forwarded_address(BytesView forwarded_for);
  void look_at_tls();
  BytesView unframe(BytesView plain, ChannelBuffers& buffers);
  BytesView upgrade(BytesView plain, ChannelBuffers& buffers);
  BytesView take_requests(BytesView plain, ChannelBuffers& buffers);
  void seal(BytesView plain);
  void end(BytesView why);

  const Listener& listener_;
  bool opened_ = false, over_ = false;
  bool is_from_proxy_;      // See Listener::is_proxy().
  bool may_be_https_;       // Set until the first byte shows the protocol.
  unsigned proxy_version_;  // Of a header that is still to come; 0: none.
  Bytes header_;            // What has come of it.
  Bytes address_;
  Bytes proxied_name_;  // The common name from the PROXY header, with needs_proxy_certificate.
  std::optional<TlsStream> tls_;
  std::optional<Websocket> websocket_;
  std::unique_ptr<HttpsPublisher> https_;
  Bytes failure_;
};

}  // namespace naru::broker
