#include "cluster/net/peer_link.hpp"

#include <algorithm>
#include <utility>

#include <boost/asio/post.hpp>

#include "storage/base/log.hpp"

namespace naru::cluster {

void PeersShared::log_refused(const std::string& address, std::string_view why) {
  const auto verdict = log_limit.ask(address, clock.now());
  if (!verdict.pass) return;
  log(Severity::warning, "peer_refused",
      {{"address", address}, {"reason", why}, {"not_logged", verdict.swallowed}});
}

void PeersShared::refuse_tls(const std::string& address, const std::string& why) {
  ++counts.tls_failures;
  log_refused(address, "TLS handshake with the cluster key failed: " + why);
}

PeerLink::PeerLink(PeersShared& shared, const LinkSettings& settings)
    : shared_(shared), settings_(settings), link_(settings) {}

PeerLink::~PeerLink() {
  if (transport_) transport_->close();
}

void PeerLink::call(Instant now) {
  since_ = now;
  transport_ = std::make_shared<Transport>(Transport::Socket{shared_.context}, shared_.tls,
                                           shared_.room, true);
  transport_->set_host(this);
  transport_->call(address_);
}

void PeerLink::adopt(std::shared_ptr<Transport> transport, BytesView heard) {
  if (transport_) transport_->close();
  link_.disconnected();
  transport_ = std::move(transport);
  transport_->set_host(this);
  since_ = shared_.clock.now();
  was_up_ = false;
  transport_ready();
  transport_bytes(heard);
}

void PeerLink::transport_ready() {
  link_.connected(shared_.clock.now());
  flush_soon();
}

void PeerLink::transport_bytes(BytesView bytes) {
  const auto self = shared_from_this();  // The host may forget this peer.
  const std::uint64_t acknowledged = progress().acknowledged;
  link_.receive(bytes, shared_.clock.now());
  if (link_.is_up() && !std::exchange(was_up_, true)) failures_ = 0;
  tell_host();
  if (link_.is_broken()) return reset();
  flush_soon();
  if (progress().acknowledged > acknowledged) shared_.host.peer_acknowledged(settings_.peer);
}

void PeerLink::transport_broken(const std::string& why) {
  if (!why.empty()) shared_.refuse_tls(address(), why);
  reset();
}

void PeerLink::reset() {
  if (!transport_) return;
  std::exchange(transport_, nullptr)->close();
  link_.disconnected();
  const Duration longest =
      std::min(call_again_first * (1 << std::min(failures_++, 5u)), call_again_last);
  const auto jitter = shared_.rng.below(static_cast<std::uint64_t>(longest.count() / 2));
  call_at_ = shared_.clock.now() + longest - Duration{static_cast<Duration::rep>(jitter)};
  if (!std::exchange(was_up_, false)) return;
  ++shared_.counts.resets;
  shared_.host.link_reset(settings_.peer);
}

bool PeerLink::send(BytesView message) {
  if (!link_.send(message)) return false;
  flush_soon();
  return true;
}

void PeerLink::give_up() {
  const auto self = shared_from_this();
  link_.give_up();
  tell_host();
  was_up_ = false;  // No surprise to anybody.
  if (link_.is_broken()) reset();
}

void PeerLink::refuse() {
  is_refused_ = true;
  refused_until_ = shared_.clock.now() + (refused_until_ ? refused_for : Duration{0});
  give_up();
  reset();  // Also one that has not come as far as its hello.
  call_at_ = std::max(call_at_, *refused_until_);
}

std::optional<LinkRefusal> PeerLink::check(const Hello& hello) const {
  if (refused_until_ && shared_.clock.now() < *refused_until_) return LinkRefusal::malformed;
  return link_.check(hello);
}

void PeerLink::hold(bool held) {
  link_.hold(held);
  flush_soon();
}

void PeerLink::on_time(Instant now) {
  const auto self = shared_from_this();
  if (!transport_) {
    if (calls() && call_at_ <= now) call(now);
    return;
  }
  link_.on_time(now);
  if (link_.is_broken() || (!was_up_ && now - since_ > greeting_time)) return reset();
  flush_soon();
}

Instant PeerLink::next_deadline() const {
  if (transport_) return was_up_ ? link_.next_deadline() : since_ + greeting_time;
  return calls() ? call_at_ : Instant::never();
}

// What the host does meanwhile may lead to more, which comes behind what there is.
void PeerLink::tell_host() {
  if (std::exchange(is_telling_, true)) return;
  while (!link_.events().empty()) {
    std::swap(telling_, link_.events());
    for (const LinkEvent& event : telling_) tell(event);
    telling_.clear();
  }
  is_telling_ = false;
}

void PeerLink::tell(const LinkEvent& event) {
  const NodeId& node = settings_.peer;
  if (const auto* message = std::get_if<LinkMessage>(&event)) {
    if (!is_refused_) shared_.host.peer_message(node, settings_.kind, message->bytes);
  } else if (const auto* opened = std::get_if<LinkOpened>(&event)) {
    is_refused_ = false;
    shared_.host.peer_opened(node, settings_.kind, opened->incarnation);
  } else if (const auto* refused = std::get_if<LinkRefused>(&event)) {
    ++shared_.counts.refused[static_cast<std::size_t>(refused->why)];
    shared_.log_refused(address(), to_text(refused->why));
  } else {
    shared_.host.peer_lost(node, settings_.kind);
  }
}

void PeerLink::flush_soon() {
  if (!transport_ || std::exchange(is_flushing_, true)) return;
  boost::asio::post(shared_.context, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->flush();
  });
}

void PeerLink::flush() {
  is_flushing_ = false;
  if (!transport_ || !transport_->is_idle()) return;
  Bytes& output = link_.output();
  if (output.empty()) return;
  const bool is_all = output.size() < output_bytes;
  transport_->send(output);
  output.clear();
  if (!is_all && transport_->is_idle()) flush_soon();
}

}  // namespace naru::cluster
