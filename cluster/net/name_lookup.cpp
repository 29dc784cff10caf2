#include "cluster/net/name_lookup.hpp"

#include <arpa/nameser.h>
#include <netdb.h>
#include <netinet/in.h>
#include <resolv.h>

#include <algorithm>
#include <memory>

#include <boost/asio/ip/address.hpp>

#include "cluster/net/addresses.hpp"
#include "cluster/wire/srv_answer.hpp"

namespace naru::cluster {

namespace {

namespace ip = boost::asio::ip;

std::optional<std::vector<Address>> look_up_host(const std::string& host, std::uint16_t port) {
  addrinfo wanted{};
  wanted.ai_family = AF_UNSPEC;
  wanted.ai_socktype = SOCK_DGRAM;  // Else each address comes once for each kind.
  addrinfo* found = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &wanted, &found) != 0) return std::nullopt;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> all{found, &::freeaddrinfo};
  std::vector<Address> addresses;
  for (const addrinfo* each = all.get(); each != nullptr; each = each->ai_next) {
    if (each->ai_family == AF_INET) {
      const auto& at = *reinterpret_cast<const sockaddr_in*>(each->ai_addr);
      addresses.push_back(address_of(ip::address_v4{ntohl(at.sin_addr.s_addr)}, port));
    } else if (each->ai_family == AF_INET6) {
      const auto& at = *reinterpret_cast<const sockaddr_in6*>(each->ai_addr);
      ip::address_v6::bytes_type bytes;
      std::ranges::copy(at.sin6_addr.s6_addr, bytes.begin());
      addresses.push_back(address_of(ip::address_v6{bytes}, port));
    }
  }
  return addresses;
}

// With a state of its own, which reads resolv.conf anew: a name server may have changed.
std::optional<std::vector<SrvTarget>> ask_for_service(const std::string& name) {
  struct __res_state state{};
  if (::res_ninit(&state) != 0) return std::nullopt;
  Bytes answer(NS_MAXMSG, '\0');
  const int size = ::res_nquery(&state, name.c_str(), ns_c_in, ns_t_srv,
                                reinterpret_cast<unsigned char*>(answer.data()), NS_MAXMSG);
  ::res_nclose(&state);
  if (size < 0) return std::nullopt;
  answer.resize(std::min(answer.size(), static_cast<std::size_t>(size)));
  return decode_srv_answer(answer);
}

}  // namespace

std::optional<std::vector<Address>> look_up(const std::string& name, std::uint16_t port) {
  if (!name.starts_with('_')) return look_up_host(name, port);
  const auto targets = ask_for_service(name);
  if (!targets) return std::nullopt;
  std::vector<Address> all;
  for (const SrvTarget& each : *targets) {
    const auto addresses = look_up_host(each.host, each.port);
    if (addresses) all.insert(all.end(), addresses->begin(), addresses->end());
  }
  return all;
}

}  // namespace naru::cluster
