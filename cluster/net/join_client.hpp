// cluster/net/join_client.hpp
//
// What a machine does on the network before it joins a cluster: it finds its own address, checks
// its cluster port, and fetches the reply that a member gives with Peers::answer_join().
//
// Does blocking IO. Any thread.
#pragma once

#include <optional>
#include <string>

#include "cluster/net/psk_tls.hpp"
#include "cluster/wire/gossip.hpp"
#include "storage/base/result.hpp"

namespace naru::cluster {

struct JoinExchange {
  Bytes reply;
  std::string own_host;  // The IP address from which this machine has reached the member.
};

// Returns Errc::refused if the TLS handshake fails, and Errc::unavailable if the member cannot be
// reached or does not reply. The error's text is only the cause.
Result<JoinExchange> fetch_join_reply(const Address& member, const JoinCredential& credential);

// Returns the IPv4 address of the default route, or else of the first interface. Returns nothing
// if the machine has only a loopback address. Sends nothing.
std::optional<std::string> find_own_host();

// Binds the address for a moment, with TCP and UDP. The error's text is only the cause.
Result<void> try_cluster_address(const Address& address);

}  // namespace naru::cluster
