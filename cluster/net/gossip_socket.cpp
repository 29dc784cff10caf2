#include "cluster/net/gossip_socket.hpp"

#include <algorithm>
#include <utility>

#include "cluster/net/addresses.hpp"
#include "storage/base/log.hpp"

namespace naru::cluster {

using boost::asio::ip::udp;
using boost::system::error_code;

GossipSocket::GossipSocket(boost::asio::io_context& context, std::vector<SealKey> keys,
                           std::function<void()> changed)
    : socket_(context),
      timer_(context),
      keys_(std::move(keys)),
      changed_(std::move(changed)),
      buffer_(datagram_bytes + seal_bytes + 1) {}

void GossipSocket::set_keys(std::vector<SealKey> keys) {
  keys_ = std::move(keys);
  if (seal_) seal_->set_keys(keys_);
}

Result<Address> GossipSocket::listen(const Address& address) {
  const udp::endpoint endpoint = endpoint_of<udp::endpoint>(address);
  error_code error;
  socket_.open(endpoint.protocol(), error);
  if (!error) socket_.bind(endpoint, error);
  if (!error) socket_.non_blocking(true, error);
  if (error) {
    return Error{Errc::io, "cannot listen for cluster datagrams on port " +
                               std::to_string(address.port) + ": " + error.message()};
  }
  return Address{address.ip, socket_.local_endpoint().port()};
}

Result<void> GossipSocket::join_lan(const Address& listens_at) {
  if (!ip_of(listens_at).is_v4()) {
    return Error{Errc::invalid, "multicast discovery requires IPv4, and " + to_text(listens_at) +
                                    " is not an IPv4 address"};
  }
  lan_.emplace(
      socket_.get_executor(), listens_at,
      [this](BytesView datagram, const udp::endpoint& from) { hear(datagram, from, true); });
  return lan_->join();
}

void GossipSocket::start(const ClusterId& cluster, const NodeId& self, std::uint32_t incarnation,
                         const Address& here, Rng rng) {
  seal_.emplace(self, incarnation, keys_);
  membership_.emplace(cluster, self, incarnation, here, MembershipSettings{}, rng);
  receive();
  with([](Membership& membership, Instant now) { membership.on_time(now); });
}

void GossipSocket::with(const std::function<void(Membership&, Instant now)>& call) {
  call(*membership_, clock_.now());
  carry_out();
}

void GossipSocket::carry_out() {
  for (const Datagram& each : std::exchange(membership_->output(), {})) {
    const Bytes sealed = seal_->seal(encode_gossip(each.gossip));
    if (lan_ && each.to == lan_->address()) {
      lan_->send(socket_, sealed);
      continue;
    }
    error_code lost;
    socket_.send_to(boost::asio::buffer(sealed), endpoint_of<udp::endpoint>(each.to), 0, lost);
  }
  arm_timer();
  changed_();
}

void GossipSocket::arm_timer() {
  const Duration wait = std::max(Duration{0}, membership_->next_deadline() - clock_.now());
  timer_.expires_after(wait);
  timer_.async_wait([this](const error_code& error) {
    if (!error) with([](Membership& membership, Instant now) { membership.on_time(now); });
  });
}

void GossipSocket::receive() {
  socket_.async_receive_from(boost::asio::buffer(buffer_), from_,
                             [this](const error_code& error, std::size_t size) {
                               if (error == boost::asio::error::operation_aborted) return;
                               if (!error) hear({buffer_.data(), size}, from_, false);
                               receive();
                             });
}

// Of another cluster on the same LAN as well: it says who calls, not who is wrong. One line an
// address and minute, whatever its ports.
void GossipSocket::log_refused(const std::string& ip) {
  const auto verdict = log_limit_.ask(ip, clock_.now());
  if (!verdict.pass) return;
  constexpr std::string_view reasons[] = {
      // By SealFault.
      "not a cluster datagram",
      "the sender uses a different key; if it belongs to this cluster, compare cluster_key_file",
      "the sender uses a different key; if it belongs to this cluster, compare cluster_key_file",
      "replayed datagram",
      "the datagram predates its sender's last start",
  };
  log(Severity::warning, "peer_not_understood",
      {{"address", ip},
       {"reason", reasons[static_cast<std::size_t>(seal_->fault())]},
       {"not_logged", verdict.swallowed}});
}

void GossipSocket::hear(BytesView datagram, const udp::endpoint& from, bool by_lan) {
  if (!membership_) return;
  const auto opened = seal_->open(datagram);
  if (!opened) log_refused(from.address().to_string());
  Gossip gossip;
  const bool is_whole = opened && decode_gossip(opened->plain, gossip) == GossipError::none;
  if (!is_whole || gossip.sender != opened->sender) return;
  if (by_lan && gossip.sender == membership_->own().node) return;  // What one says comes back.
  membership_->receive(gossip, address_of(from.address(), from.port()), clock_.now());
  carry_out();
}

}  // namespace naru::cluster
