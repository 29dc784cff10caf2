// cluster/links/receive_window.hpp
//
// ReceiveWindow takes the frames of a stream, puts long messages together and knows when the peer
// is to hear how far it has come and how far it may go.
//
// Sans-IO. One thread; a value, owned by Link. Bounded: what was granted, and one message of
// message_bytes, told from its announced total before anything of it is kept.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "cluster/links/link_event.hpp"
#include "cluster/wire/link_frame.hpp"
#include "storage/base/clock.hpp"

namespace naru::cluster {

// An acknowledgement waits up to this long for more to acknowledge, or for so many bytes.
inline constexpr Duration ack_delay = Millis{100};
inline constexpr std::uint32_t ack_bytes = 64u << 10;

class ReceiveWindow {
 public:
  ReceiveWindow(std::uint32_t credit, std::size_t message_bytes)
      : credit_(credit), message_bytes_(message_bytes) {}

  // A stream from its first byte; the peer was granted its credit with the hello.
  void start();
  std::uint64_t received() const { return received_; }

  // A message that is whole goes to `events`; its bytes stay until free_messages().
  std::optional<LinkRefusal> take(const Frame& frame, Instant now, std::vector<LinkEvent>& events);
  void free_messages() { joined_.clear(); }

  // While held, the peer is granted nothing more.
  void hold(bool held);
  void want_ack() { owes_ack_ = true; }
  std::optional<Ack> take_ack();

  void on_time(Instant now);
  Instant next_deadline() const { return ack_due_; }

 private:
  std::optional<LinkRefusal> begin(BytesView body);
  std::optional<LinkRefusal> go_on(BytesView body, std::vector<LinkEvent>& events);

  std::uint32_t credit_;
  std::size_t message_bytes_;
  std::uint64_t received_ = 0;  // Bytes, in whole frames.
  std::uint64_t acknowledged_ = 0;
  std::uint64_t granted_ = 0;
  bool is_held_ = false;
  bool owes_ack_ = false;
  Instant ack_due_ = Instant::never();
  std::size_t total_ = 0;  // Of the message that has begun; 0: none has.
  Bytes begun_;
  std::deque<Bytes> joined_;
};

}  // namespace naru::cluster
