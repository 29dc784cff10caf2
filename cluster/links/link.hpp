// cluster/links/link.hpp
//
// Link is this node's end of one resumable stream to a peer, for one class of traffic. What is sent
// after LinkOpened arrives once and in order, whatever transports (TLS over TCP) break meanwhile,
// as long as both processes live and neither gives the stream up. Else both sides are told LinkLost
// before anything of a later stream arrives.
//
//   down --connected--> greeting --the peer's hello--> up --refused, silent, given up--> broken
//     ^------------------------------disconnected------------------------------------------'
//
// Each side names its half of a stream, and says in its hello which half of the peer's it knows: a
// half that is not the known one is another stream. So the two never have to agree on anything.
//
// Sans-IO: bytes and time go in; output() and events() say what to do. One thread; owned by the
// edge that has the transport. Bounded: window_bytes kept for the peer, as many granted to it,
// output_bytes and a frame in output(), one message of message_bytes.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/links/heartbeats.hpp"
#include "cluster/links/link_event.hpp"
#include "cluster/links/receive_window.hpp"
#include "cluster/links/send_window.hpp"
#include "cluster/wire/link_frame.hpp"
#include "storage/base/clock.hpp"

namespace naru::cluster {

inline constexpr std::array<LinkTimes, link_classes> link_times = {{
    {Millis{100}, Millis{1'500}},  // Control.
    {Millis{500}, Seconds{5}},     // Data.
    {Seconds{1}, Seconds{10}},     // Bulk.
}};
inline constexpr std::size_t output_bytes = 256 * 1024;

struct LinkSettings {
  ClusterId cluster;
  NodeId self;
  NodeId peer;
  LinkClass kind = LinkClass::control;
  std::uint32_t incarnation = 0;   // Of this process; never 0.
  std::uint64_t first_number = 0;  // Above those of each earlier Link of this process to the peer.
  std::size_t message_bytes = 4 * 1024 * 1024;
  std::uint32_t window_bytes = 8 * 1024 * 1024;  // More than a message.
  std::uint8_t version_least = 1;
  std::uint8_t version_most = 1;
};

class Link {
 public:
  explicit Link(const LinkSettings& settings);

  // There is a transport. REQUIRES: the last one was disconnected.
  void connected(Instant now);
  void disconnected();
  // REQUIRES: events() was emptied.
  void receive(BytesView bytes, Instant now);
  // False: there is no stream, or no room; or it is longer than message_bytes.
  bool send(BytesView message);
  LinkProgress progress() const { return sent_.progress(); }
  // The peer is dead or has started anew, or the stream is wanted no more.
  void give_up();
  // While held, the peer may send no more than it has been granted: its receiver is busy.
  void hold(bool held) { received_.hold(held); }

  void on_time(Instant now);
  Instant next_deadline() const;

  // The transport is to be closed, and disconnected() to be called.
  bool is_broken() const { return state_ == State::broken; }
  bool is_up() const { return state_ == State::up; }
  // Why a hello would be refused, for instance one that came on another transport.
  std::optional<LinkRefusal> check(const Hello& hello) const;
  // By this node's clock (cluster/links/heartbeats.hpp).
  Instant leased_until() const { return heartbeats_.leased_until(); }
  void lend(bool lends) { heartbeats_.lend(lends); }
  void renew(bool renews) { heartbeats_.renew(renews); }
  // A peer whose system has closed the transport runs no more, and relies on nothing.
  Instant peer_leased_until() const {
    return is_up() ? heartbeats_.peer_leased_until() : Instant{};
  }

  // For the transport, which takes it away; there may be more when it asks again.
  Bytes& output();
  std::vector<LinkEvent>& events() { return events_; }

 private:
  enum class State : std::uint8_t { down, greeting, up, broken };
  using Refusal = std::optional<LinkRefusal>;

  Refusal take(const Frame& frame, Instant now);
  Refusal on_hello(BytesView body);
  Refusal join(const Hello& hello);
  Refusal on_ack(BytesView body);
  void refuse(LinkRefusal why);
  void lose_stream();

  const LinkSettings settings_;
  State state_ = State::down;
  std::uint8_t version_ = 0;  // Agreed upon.
  std::uint64_t number_;      // The latest one given to a hello or to a half of ours.
  StreamId own_;              // Our half of the stream,
  StreamId known_;            // and the peer's; none: there is no stream.
  StreamId heard_;            // The start and the number of the latest hello.
  SendWindow sent_;
  ReceiveWindow received_;
  Heartbeats heartbeats_;
  Bytes input_;
  std::size_t used_ = 0;  // Of input_.
  Bytes output_;
  std::vector<LinkEvent> events_;
};

}  // namespace naru::cluster
