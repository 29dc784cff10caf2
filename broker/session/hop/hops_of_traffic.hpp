// broker/session/hop/hops_of_traffic.hpp
//
// The hop with which a front reports what its connections have sent and received.
//
// Values that are sent between nodes, so their fields never change.
#pragma once

#include "broker/session/hop/hop_values.hpp"
#include "storage/base/clock.hpp"

namespace naru::broker {

// The bytes that have passed a socket, with those of TLS and WebSocket.
struct WireBytes {
  std::uint32_t in = 0, out = 0;

  template <class Archive>
  void fields(Archive& a) {
    a(in, out);
  }
};

namespace hop {

// It changes no record. The receiver ignores the clients whose lanes it does not lead.
struct Traffic {
  struct Client {
    Bytes client_id;
    WireBytes bytes;  // Since the connection's last report.
    WallMillis last_packet = 0;
    bool is_new = false;  // Set in a connection's first report.

    template <class Archive>
    void fields(Archive& a) {
      a(client_id, bytes, last_packet, is_new);
    }
  };

  std::vector<Client> clients;

  template <class Archive>
  void fields(Archive& a) {
    a(clients);
  }
};

}  // namespace hop
}  // namespace naru::broker
