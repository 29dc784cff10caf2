// test/sim/fleet/wire.hpp
//
// Wire is a TCP connection to a simulated node. Bytes arrive late and in pieces, and the connection
// can break at any byte.
#pragma once

#include "test/sim/fleet/server.hpp"

namespace naru::test {

struct WireQuality {
  Millis latency{5};  // At most, in each direction.
  double cut = 0;     // The chance that a transfer breaks the connection. Ignored once calm.
};

class Wire {
 public:
  // REQUIRES: the server's node is up. `flags` is 0 or own_bridge_link.
  Wire(Server& server, WireQuality quality, Rng rng, LinkId flags = 0);
  Wire(const Wire&) = delete;
  Wire& operator=(const Wire&) = delete;
  // The node sees the end at once, unless the wire was cut.
  ~Wire();

  void send(BytesView bytes) { up_.append(bytes); }
  // Moves bytes in both directions, and returns those that have reached this end.
  Bytes step();
  // The network is gone. The node may not notice before the keep-alive time is over.
  void cut();

  bool is_closed() const { return is_closed_; }
  bool is_busy() const { return !is_closed_ && (!up_.empty() || !down_.empty()); }
  Server& server() const { return server_; }

 private:
  SimNode* node() const { return server_.run() == run_ ? server_.node() : nullptr; }
  Bytes transfer(Bytes& waiting, Instant& due);

  Server& server_;
  const WireQuality quality_;
  Rng rng_;
  const std::uint32_t run_;
  const LinkId link_;
  Bytes up_, down_;
  Instant up_due_ = Instant::never(), down_due_ = Instant::never();
  bool is_closed_ = false, is_half_open_ = false;
};

}  // namespace naru::test
