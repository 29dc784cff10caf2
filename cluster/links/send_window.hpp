// cluster/links/send_window.hpp
//
// SendWindow keeps what was sent on a stream until the peer has it, and knows from where to send
// again when a transport has broken. Places in a stream are counted in bytes of its frames.
//
//   0 ... begin ... next ... end ... limit
//   acknowledged | sent | to be sent | credit
//
// Sans-IO. One thread; a value, owned by Link. Bounded: `most` bytes are kept, and never more than
// the peer has given credit for; add() says so.
#pragma once

#include <cstdint>

#include "cluster/wire/link_frame.hpp"
#include "storage/base/bytes.hpp"

namespace naru::cluster {

struct LinkProgress {  // Places in the stream.
  std::uint64_t acknowledged = 0, end = 0;
};

class SendWindow {
 public:
  explicit SendWindow(std::size_t most) : most_(most) {}

  // A stream from its first byte; credit is what the peer takes before it says more.
  void start(std::uint64_t credit);
  // Cuts it into frames. False: there is no room, and nothing has changed.
  bool add(BytesView message, std::uint8_t version);

  // What the peer says it has; false: it cannot be, for instance the half of a frame.
  bool acknowledge(std::uint64_t received);
  void raise_limit(std::uint64_t limit);
  // As acknowledge(); what is behind `received` is sent again.
  bool resume(std::uint64_t received);

  // Appends whole frames until `out` has at least `enough` bytes, or all is sent.
  void send_to(Bytes& out, std::size_t enough);
  LinkProgress progress() const { return {begin_, end()}; }

 private:
  std::uint64_t end() const { return begin_ + kept_.size() - gone_; }
  BytesView from(std::uint64_t place) const;

  std::size_t most_;
  Bytes kept_;
  std::size_t gone_ = 0;  // In front of it in kept_: acknowledged, and not yet given back.
  std::uint64_t begin_ = 0;
  std::uint64_t next_ = 0;
  std::uint64_t limit_ = 0;
};

}  // namespace naru::cluster
