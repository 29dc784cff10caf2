// cluster/net/peer_link.hpp
//
// PeerLink gives a Link its transports: it calls the peer for as long as it lives, or waits to be
// called, sends once a turn what was said in it, and tells the host what has come.
//
// Edge. Lives on the thread of its io_context. Owned by Peers. Bounded by Link and greeting_time.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/links/link.hpp"
#include "cluster/net/peers_host.hpp"
#include "cluster/net/transport.hpp"

namespace naru::cluster {

class PeerLink final : public TransportHost, public std::enable_shared_from_this<PeerLink> {
 public:
  // Between one call and the next: from the first to the last, doubled each time, less up to half.
  static constexpr Duration call_again_first = Millis{100};
  static constexpr Duration call_again_last = Seconds{2};
  static constexpr Duration refused_for = Seconds{60};

  PeerLink(PeersShared& shared, const LinkSettings& settings);
  ~PeerLink() override;
  PeerLink(const PeerLink&) = delete;
  PeerLink& operator=(const PeerLink&) = delete;

  // Where the peer is; what is connected stays so.
  void set_address(const boost::asio::ip::tcp::endpoint& address) { address_ = address; }
  std::string address() const { return address_.address().to_string(); }
  // The peer called, and `heard` is what it has said so far, its hello first.
  void adopt(std::shared_ptr<Transport> transport, BytesView heard);
  std::optional<LinkRefusal> check(const Hello& hello) const;

  bool send(BytesView message);
  LinkProgress progress() const { return link_.progress(); }
  void give_up();
  // The host is told of no more messages, and the stream ends. From the second time on there is no
  // new one for refused_for: the same would come again.
  void refuse();
  void hold(bool held);
  // Breaks the transport, not the stream.
  void reset();

  void on_time(Instant now);
  Instant next_deadline() const;
  void lend(bool lends) { link_.lend(lends); }
  void renew(bool renews) { link_.renew(renews); }
  bool is_up() const { return link_.is_up(); }
  Instant leased_until() const { return link_.leased_until(); }
  Instant peer_leased_until() const { return link_.peer_leased_until(); }

  void transport_ready() override;
  void transport_bytes(BytesView bytes) override;
  void transport_idle() override { flush_soon(); }
  void transport_broken(const std::string& why) override;

 private:
  bool calls() const { return settings_.self < settings_.peer; }
  void call(Instant now);
  void tell_host();
  void tell(const LinkEvent& event);
  void flush_soon();
  void flush();

  PeersShared& shared_;
  const LinkSettings settings_;
  Link link_;
  boost::asio::ip::tcp::endpoint address_;
  std::shared_ptr<Transport> transport_;
  Instant since_;                         // Of transport_.
  Instant call_at_;                       // Without one.
  std::optional<Instant> refused_until_;  // Empty: it never was.
  unsigned failures_ = 0;
  bool was_up_ = false;
  bool is_flushing_ = false;
  bool is_telling_ = false;
  bool is_refused_ = false;  // Until the next stream.
  std::vector<LinkEvent> telling_;
};

}  // namespace naru::cluster
