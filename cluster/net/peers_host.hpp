// cluster/net/peers_host.hpp
//
// Who hears what peers say, and what all links of a node have in common.
//
// Edge. Everything on the thread of the io_context that Peers was given.
#pragma once

#include <cstdint>
#include <memory>
#include <numeric>
#include <string_view>

#include <boost/asio/io_context.hpp>

#include "cluster/links/link.hpp"
#include "cluster/net/transport.hpp"
#include "storage/base/rate_limit.hpp"
#include "storage/base/rng.hpp"

namespace naru::cluster {

// A machine that has proved a JoinCredential, and waits for Peers::answer_join().
struct JoinRequest {
  std::uint64_t number = 0;
  std::string address;
  Bytes token_id;
};

// May call Peers from within, but not destroy it.
class PeersHost {
 public:
  virtual ~PeersHost() = default;
  virtual void peer_opened(const NodeId& node, LinkClass kind, std::uint32_t incarnation) = 0;
  virtual void peer_lost(const NodeId& node, LinkClass kind) = 0;
  // The bytes are there for the time of the call.
  virtual void peer_message(const NodeId& node, LinkClass kind, BytesView message) = 0;
  // More of what was sent has come to it.
  virtual void peer_acknowledged(const NodeId&) {}
  // A transport broke that had been up: the node may be dead, and ought to be probed at once.
  virtual void link_reset(const NodeId& node) = 0;
  virtual void join_requested(const JoinRequest&) {}
};

struct PeersCounts {
  std::array<std::uint64_t, link_refusals.size()> refused{};  // By LinkRefusal.
  std::uint64_t tls_failures = 0;                             // Another key, or none.
  std::uint64_t unknown_callers = 0;  // They know the key, and membership does not know them.
  std::uint64_t displaced = 0;        // Callers that made room for others before they were proved.
  std::uint64_t resets = 0;

  std::uint64_t all_refused() const {
    return std::accumulate(refused.begin(), refused.end(), tls_failures + unknown_callers);
  }
};

// Owned by Peers, which outlives its links.
struct PeersShared {
  boost::asio::io_context& context;
  PeersHost& host;
  LinkSettings self;  // Of each link, but for the peer, the class and the first number.
  std::shared_ptr<const PskContext> tls;
  Rng rng;
  SystemClock clock = {};
  TransportRoom room = {};
  PeersCounts counts = {};
  RateLimit log_limit{Seconds{10}};

  // The other end has proved nothing.
  void refuse_tls(const std::string& address, const std::string& why);
  // One line an address and ten seconds.
  void log_refused(const std::string& address, std::string_view why);
};

// How long a transport may take until both sides have said hello.
inline constexpr Duration greeting_time = Seconds{5};
// How long the reply to a JoinRequest may take, with its transfer.
inline constexpr Duration join_reply_time = Seconds{60};

}  // namespace naru::cluster
