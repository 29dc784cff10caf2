#include "broker/net/socket/channel.hpp"

#include <utility>

#include <openssl/evp.h>

#include "broker/mqtt/transport/proxy_header.hpp"
#include "broker/net/socket/http_directory.hpp"
#include "storage/base/base64.hpp"

namespace naru::broker {

using transport::UpgradeVerdict;

namespace {

constexpr BytesView no_proxy_certificate =
    "the PROXY header reports no verified client certificate; HAProxy needs 'verify required' and "
    "'send-proxy-v2-ssl-cn'";

// RFC 6455 section 1.3: proves that the request was read by somebody who knows WebSocket.
Bytes accept_of(BytesView key) {
  const Bytes text = Bytes{key} + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_Digest(text.data(), text.size(), digest, &size, EVP_sha1(), nullptr);
  return encode_base64({reinterpret_cast<const char*>(digest), size});
}

}  // namespace

std::unique_ptr<Channel> Channel::of(const Listener& listener, BytesView peer) {
  return listener.has_layers() ? std::make_unique<Channel>(listener, peer) : nullptr;
}

Channel::Channel(const Listener& listener, BytesView peer)
    : listener_(listener),
      is_from_proxy_(listener.is_proxy(peer)),
      may_be_https_(listener.takes_https),
      proxy_version_(listener.proxy_version) {
  if (is_from_proxy_ && proxy_version_ == 0) address_ = peer;
  if (auto tls = listener.tls()) tls_.emplace(std::move(tls), listener.devices.get());
  if (listener.websockets) websocket_.emplace(Websocket{{}, false, {}, {}});
}

BytesView Channel::receive(BytesView wire, ChannelBuffers& buffers) {
  if (over_) return {};
  if (proxy_version_ != 0) wire = skip_header(wire, buffers);
  if (proxy_version_ != 0 || over_) return {};
  BytesView plain = wire;
  if (tls_) {
    plain = tls_->receive(wire, buffers.decrypted, unsent);
    look_at_tls();
  }
  if (plain.empty()) return plain;
  if (std::exchange(may_be_https_, false)) {
    // An HTTP method starts with a capital letter, and CONNECT with 0x10.
    if (plain.front() >= 'A' && plain.front() <= 'Z') https_ = std::make_unique<HttpsPublisher>();
    opened_ = true;
  }
  if (https_) return take_requests(plain, buffers);
  return websocket_ ? unframe(plain, buffers) : plain;
}

BytesView Channel::take_requests(BytesView plain, ChannelBuffers& buffers) {
  buffers.data.clear();
  buffers.frames.clear();
  https_->receive(plain, buffers.data, buffers.frames);
  seal(buffers.frames);
  return buffers.data;
}

// Returns what stands behind the header, once that is whole.
BytesView Channel::skip_header(BytesView wire, ChannelBuffers& buffers) {
  if (!is_from_proxy_) {
    end("the peer may not send a PROXY header; if it is a proxy, add it to trusted_proxy");
    return {};
  }
  buffers.header = std::move(header_);
  buffers.header.append(wire);
  transport::ProxyHeader header;
  switch (transport::decode_proxy_header(buffers.header, proxy_version_, header)) {
    case transport::ProxyVerdict::incomplete: header_ = std::move(buffers.header); return {};
    case transport::ProxyVerdict::malformed: end("invalid PROXY protocol header"); return {};
    case transport::ProxyVerdict::complete: break;
  }
  address_ = std::move(header.address);
  if (listener_.needs_proxy_certificate) {
    if (!header.verified_name) {
      header_ = buffers.header.substr(0, header.size);
      // The health check of a proxy sends only the header, and is no failure.
      if (buffers.header.size() > header.size) end(no_proxy_certificate);
      return {};
    }
    proxied_name_ = std::move(*header.verified_name);
  }
  proxy_version_ = 0;
  opened_ = !tls_ && !websocket_;
  return BytesView{buffers.header}.substr(header.size);
}

// After a PROXY header, the sender of the request is the source that the header names.
void Channel::take_forwarded_address(BytesView forwarded_for) {
  const auto client = listener_.trusted_proxies.find_client(address_, forwarded_for);
  if (client) address_ = client->address.text() + ':' + std::to_string(client->port);
}

void Channel::look_at_tls() {
  if (tls_->is_established() && !websocket_ && !may_be_https_) opened_ = true;
  if (tls_->state() == TlsStream::State::ended) end({});
  if (tls_->state() == TlsStream::State::failed) end(tls_->failure());
}

BytesView Channel::unframe(BytesView plain, ChannelBuffers& buffers) {
  buffers.data.clear();
  buffers.frames.clear();
  const BytesView frames = websocket_->upgraded ? plain : upgrade(plain, buffers);
  if (!frames.empty() && !websocket_->decoder.receive(frames, buffers.data, buffers.frames)) {
    end(websocket_->decoder.failure());
  }
  seal(buffers.frames);
  return buffers.data;
}

// Returns the frames behind the request, once that is whole.
BytesView Channel::upgrade(BytesView plain, ChannelBuffers& buffers) {
  buffers.request = std::move(websocket_->request);
  const std::size_t searched = buffers.request.size();
  buffers.request.append(plain);
  transport::UpgradeRequest request;
  const UpgradeVerdict verdict =
      transport::decode_upgrade(buffers.request, listener_.websocket_origins, request, searched);
  if (verdict == UpgradeVerdict::incomplete) {
    websocket_->request = std::move(buffers.request);
    return {};
  }
  take_forwarded_address(request.forwarded_for);
  HttpDirectory* const files = listener_.http_dir.get();
  if (files != nullptr && !request.plain_get.empty()) {
    HttpDirectory::Response response = files->get(request.plain_get);
    websocket_->file_reservation = std::move(response.reservation);
    seal(response.bytes);
    end({});
    return {};
  }
  if (verdict != UpgradeVerdict::accepted) {
    buffers.frames = transport::upgrade_refusal(verdict);
    end(transport::text_of(verdict));
    return {};
  }
  buffers.frames = transport::upgrade_reply(accept_of(request.key), request.subprotocol);
  websocket_->upgraded = true;
  opened_ = true;
  return BytesView{buffers.request}.substr(request.size);
}

void Channel::seal(BytesView plain) {
  if (plain.empty()) return;
  if (!tls_) {
    unsent.append(plain);
  } else if (tls_->state() == TlsStream::State::ready) {
    tls_->send(plain, unsent);
    look_at_tls();
  }
}

void Channel::end(BytesView why) {
  if (!std::exchange(over_, true)) failure_ = why;
}

std::size_t Channel::send(BytesView output, ChannelBuffers& buffers) {
  if (https_) {
    buffers.frames.clear();
    https_->send(output, buffers.frames);
    seal(buffers.frames);
    return output.size();
  }
  if (!websocket_) {
    seal(output);
    return output.size();
  }
  buffers.frames.clear();
  const std::size_t taken = websocket_->frames.append(output, buffers.frames);
  seal(buffers.frames);
  return taken;
}

void Channel::say_goodbye() {
  if (websocket_ && is_open()) {
    Bytes close;
    transport::append_close_frame(transport::CloseCode::normal, close);
    seal(close);
  }
  if (tls_) tls_->say_goodbye(unsent);
}

PeerNames Channel::names(IdentityFrom from) const {
  PeerNames names;
  if (!tls_) {
    names.common_name = proxied_name_;
    if (from == IdentityFrom::common_name) names.user = proxied_name_;
    return names;
  }
  if (!tls_->psk_identity().empty()) {
    if (from != IdentityFrom::connect) names.user = tls_->psk_identity();
    return names;
  }
  names.certificate = tls_->certificate();
  names.is_pinned = tls_->is_pinned();
  names.is_https = https_ != nullptr;
  names.common_name = names.certificate.value(CertificateField::common_name);
  if (from == IdentityFrom::common_name) names.user = names.common_name;
  if (from == IdentityFrom::subject) names.user = names.certificate.subject();
  return names;
}

}  // namespace naru::broker
