// cluster/net/join_client.cpp
#include "cluster/net/join_client.hpp"

#include <utility>

#include <boost/asio/ip/udp.hpp>

#include "cluster/net/addresses.hpp"
#include "cluster/net/lan_group.hpp"
#include "cluster/net/peers_host.hpp"
#include "storage/base/byte_reader.hpp"

namespace naru::cluster {
namespace {

// Collects one reply, which begins with its length.
class JoinReplyReader final : public TransportHost {
 public:
  void transport_ready() override {}
  void transport_idle() override {}
  void transport_bytes(BytesView bytes) override {
    received_.append(bytes);
    ByteReader reader{received_};
    const BytesView reply = reader.bytes(reader.u32());
    if (reader.ok()) outcome.emplace(Bytes{reply});
  }
  void transport_broken(const std::string& why) override {
    if (outcome) return;
    outcome.emplace(why.empty() ? Error{Errc::unavailable, "the connection was closed"}
                                : Error{Errc::refused, why});
  }

  std::optional<Result<Bytes>> outcome;

 private:
  Bytes received_;
};

}  // namespace

Result<JoinExchange> fetch_join_reply(const Address& member, const JoinCredential& credential) {
  namespace asio = boost::asio;
  TransportRoom room;
  asio::io_context context;
  Transport::Socket socket{context};
  boost::system::error_code error = asio::error::timed_out;
  socket.async_connect(endpoint_of<asio::ip::tcp::endpoint>(member),
                       [&error](const boost::system::error_code& result) { error = result; });
  context.run_for(greeting_time);
  if (error) return Error{Errc::unavailable, error.message()};
  std::string own_host = socket.local_endpoint(error).address().to_string();

  JoinReplyReader reader;
  const auto transport = std::make_shared<Transport>(
      std::move(socket), std::make_shared<const PskContext>(credential), room, true);
  transport->set_host(&reader);
  transport->start();
  context.restart();
  const auto deadline = std::chrono::steady_clock::now() + join_reply_time;
  while (!reader.outcome && context.run_one_until(deadline) != 0) {
  }
  transport->close();
  Result<Bytes> reply = std::move(reader.outcome).value_or(Error{Errc::unavailable, "no reply"});
  if (!reply) return reply.error();
  return JoinExchange{std::move(*reply), std::move(own_host)};
}

std::optional<std::string> find_own_host() {
  namespace ip = boost::asio::ip;
  boost::asio::io_context context;
  ip::udp::socket probe{context};
  boost::system::error_code error;
  probe.connect({ip::make_address_v4(lan_group_address), lan_group_port}, error);
  const ip::address routed = error ? ip::address{} : probe.local_endpoint(error).address();
  if (!routed.is_unspecified() && !routed.is_loopback()) return routed.to_string();
  const std::vector<ip::address_v4> own = interface_addresses({});
  return own.empty() ? std::nullopt : std::optional{own.front().to_string()};
}

Result<void> try_cluster_address(const Address& address) {
  namespace ip = boost::asio::ip;
  boost::asio::io_context context;
  const auto stream = endpoint_of<ip::tcp::endpoint>(address);
  const auto datagrams = endpoint_of<ip::udp::endpoint>(address);
  ip::tcp::acceptor acceptor{context};
  ip::udp::socket socket{context};
  boost::system::error_code error;
  acceptor.open(stream.protocol(), error);
  if (!error) acceptor.set_option(ip::tcp::acceptor::reuse_address{true}, error);
  if (!error) acceptor.bind(stream, error);
  if (!error) socket.open(datagrams.protocol(), error);
  if (!error) socket.bind(datagrams, error);
  if (error) return Error{Errc::io, error.message()};
  return {};
}

}  // namespace naru::cluster
