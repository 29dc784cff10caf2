#include "broker/app/access/listeners.hpp"

#include <fcntl.h>
#include <netdb.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <utility>

#include "broker/app/access/listener_address.hpp"
#include "broker/app/access/ticket_secret.hpp"
#include "broker/auth/device_authority.hpp"
#include "broker/net/socket/http_directory.hpp"
#include "broker/net/tls/tls_context.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

bool serves_aws_devices(const Config& config, const ListenerConfig& listener) {
  return config.aws_iot && listener.protocol == ListenerProtocol::mqtt &&
         listener.require_certificate && !listener.certfile.empty() && listener.psk_hint.empty();
}

constexpr int backlog = 4'096;

std::string title_of(const ListenerConfig& listener) {
  return place_text(listener.places, "listener") + "listener " + name_of(listener) + ": ";
}

Error failure(const ListenerConfig& listener, std::string_view what) {
  const int error = errno;
  std::string text = title_of(listener) + std::string{what} + ": " + std::strerror(error);
  if (error == EADDRINUSE) {
    text +=
        "; another program or another listener of this configuration has that port: run "
        "narud --check to see which, or choose another port with 'listener PORT'";
  }
  if (error == EACCES) text += "; ports below 1024 need CAP_NET_BIND_SERVICE";
  return {Errc::busy, text};
}

std::uint16_t port_of(int fd) {
  sockaddr_storage bound{};
  socklen_t size = sizeof bound;
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) != 0) return 0;
  return ntohs(bound.ss_family == AF_INET6 ? reinterpret_cast<sockaddr_in6&>(bound).sin6_port
                                           : reinterpret_cast<sockaddr_in&>(bound).sin_port);
}

// Without SO_REUSEPORT first: a second narud must not share the port unnoticed.
Result<OpenListener> open_address(const ListenerConfig& listener, const addrinfo& address,
                                  std::uint16_t shards) {
  OpenListener open;
  const std::string interface = interface_of(listener);
  const bool is_wildcard = listener.address.empty() || !interface.empty();
  open.address =
      is_wildcard ? (address.ai_family == AF_INET6 ? "::" : "0.0.0.0") : listener.address;
  if (shards > 1) {
    const int probe = bind_socket(address, interface, false);
    if (probe < 0) return failure(listener, "cannot listen");
    ::close(probe);
  }
  sockaddr_storage wanted{};
  std::memcpy(&wanted, address.ai_addr, address.ai_addrlen);
  addrinfo exact = address;
  exact.ai_addr = reinterpret_cast<sockaddr*>(&wanted);
  for (std::uint16_t shard = 0; shard < shards; ++shard) {
    const int fd = bind_socket(exact, interface, shards > 1);
    if (fd < 0 || ::listen(fd, backlog) != 0) return failure(listener, "cannot listen");
    open.sockets.push_back(fd);
    open.port = port_of(fd);
    if (address.ai_family == AF_INET6) {
      reinterpret_cast<sockaddr_in6&>(wanted).sin6_port = htons(open.port);
    } else {
      reinterpret_cast<sockaddr_in&>(wanted).sin_port = htons(open.port);
    }
  }
  return open;
}

// 0 where somebody answers at that path, else why not.
int try_connect(const sockaddr_un& address) {
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const bool answered =
      ::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  const int error = answered ? 0 : errno;
  ::close(fd);
  return error;
}

// What a broker that was killed left behind goes; anything else stays and is an error.
Result<void> clear_path(const ListenerConfig& listener, const sockaddr_un& address) {
  struct stat found{};
  if (::lstat(address.sun_path, &found) != 0) {
    if (errno == ENOENT) return {};
    return failure(listener, "cannot check the socket path");
  }
  if (!S_ISSOCK(found.st_mode)) {
    return Error{Errc::refused,
                 title_of(listener) +
                     "the path exists and is not a socket; move the file or choose another path"};
  }
  const int error = try_connect(address);
  if (error != ECONNREFUSED) {
    return Error{Errc::busy,
                 title_of(listener) +
                     "another program is listening on this socket; stop it or choose another path"};
  }
  if (::unlink(address.sun_path) != 0) return failure(listener, "cannot remove the stale socket");
  return {};
}

// Every shard accepts from the same socket: a path cannot be bound twice.
Result<OpenListener> open_path(const ListenerConfig& listener, std::uint16_t shards) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  listener.address.copy(address.sun_path, sizeof address.sun_path - 1);
  const auto cleared = clear_path(listener, address);
  if (!cleared) return cleared.error();
  OpenListener open;
  open.address = listener.address;
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  const mode_t mode = parse_mode(listener.socket_mode).value_or(0660);
  // Nobody can connect before listen(), so the mode is right before anybody may try.
  if (fd < 0 || ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::chmod(address.sun_path, mode) != 0 || ::listen(fd, backlog) != 0) {
    return failure(listener, "cannot listen; check that the directory exists and is writable");
  }
  open.sockets.push_back(fd);
  while (open.sockets.size() < shards) {
    const int copy = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (copy < 0) return failure(listener, "cannot listen");
    open.sockets.push_back(copy);
  }
  return open;
}

Result<void> open_addresses(const ListenerConfig& listener, std::uint16_t shards,
                            std::uint16_t port, std::vector<OpenListener>& all) {
  const auto found = resolve_listener(listener, port);
  if (!found && listener.optional) {
    log(Severity::notice, "listener_skipped",
        {{"reason", title_of(listener) + found.error().text}});
    return {};
  }
  if (!found) return Error{Errc::invalid, title_of(listener) + found.error().text};
  const std::size_t before = all.size();
  for (const addrinfo* each = found->get(); each != nullptr; each = each->ai_next) {
    auto open = open_address(listener, *each, shards);
    if (!open) {
      const bool lacks = errno == EADDRNOTAVAIL || errno == EAFNOSUPPORT;
      const bool has_another = each->ai_next != nullptr || all.size() > before;
      if (!listener.optional && !(lacks && has_another)) return open.error();
      log(Severity::notice, "listener_skipped", {{"reason", open.error().text}});
      continue;
    }
    all.push_back(std::move(*open));
  }
  return {};
}

// Returns an empty string without a device CA, or if it has a fault, which NodeGate reports.
std::string device_ca_name(const Config& config) {
  if (config.device_ca.empty()) return {};
  const auto found = DeviceAuthority::load(config.device_ca);
  return found ? found->name() : "";
}

bool may_accept_devices(const ListenerConfig& listener, const TlsContext& context,
                        const std::string& authority) {
  return listener.require_certificate && !listener.is_http() &&
         (!listener.capath.empty() ||
          std::ranges::count(context.terms(), authority, &TlsTerm::name) != 0);
}

// Stays null where the listener has no TLS. What is wrong comes back, with its place.
std::vector<std::string> make_tls(const Config& config, const ListenerConfig& listener,
                                  const Bytes& ticket_secret, const std::string& device_ca,
                                  std::shared_ptr<const TlsContext>& made) {
  if (!listener.has_tls()) return {};
  TlsSettings settings;
  settings.ticket_secret = ticket_secret;
  settings.certfile = listener.certfile;
  settings.keyfile = listener.keyfile;
  settings.cafile = listener.cafile;
  settings.capath = listener.capath;
  if (listener.require_certificate) settings.crlfile = listener.crlfile;
  settings.checks_dates = !listener.ignores_certificate_dates;
  settings.psk_hint = listener.psk_hint;
  settings.psk_file = access_of(config, listener).psk_file;
  settings.ciphers = listener.ciphers;
  settings.ciphersuites = listener.ciphersuites;
  settings.only_version_1_3 = listener.tls_version == TlsVersion::v1_3;
  settings.require_certificate = listener.require_certificate;
  settings.has_aws_protocols = serves_aws_devices(config, listener);
  settings.device_ca = device_ca;
  std::vector<TlsFault> faults;
  made = TlsContext::make(settings, faults);
  std::vector<std::string> texts;
  for (const TlsFault& each : faults) {
    texts.push_back(place_text(listener.places, each.key) + each.text);
  }
  return texts;
}

}  // namespace

void OpenListener::remove_path() const {
  if (port == 0) ::unlink(address.c_str());
}

std::vector<std::string> make_tls_contexts(const Config& config, TlsContexts& made) {
  std::vector<std::string> faults;
  const Bytes tickets = read_ticket_secret(config);
  const std::string device_ca = device_ca_name(config);
  for (const ListenerConfig& listener : config.listeners) {
    made.emplace_back();
    if (!faults_of(listener).empty()) continue;  // Its lines do not fit together, and that is told.
    for (std::string& each : make_tls(config, listener, tickets, device_ca, made.back()))
      faults.push_back(std::move(each));
  }
  return faults;
}

std::vector<std::string> make_listener_tls(const Config& config, const ListenerConfig& listener,
                                           std::shared_ptr<const TlsContext>& made) {
  return make_tls(config, listener, read_ticket_secret(config), device_ca_name(config), made);
}

std::vector<Problem> tls_notices(const Config& config, const TlsContexts& made, WallMillis now) {
  std::vector<Problem> notices;
  const std::string authority = device_ca_name(config);
  bool is_unused = !authority.empty();
  for (std::size_t i = 0; i < made.size(); ++i) {
    if (!made[i]) continue;
    add_tls_notices(notices, *made[i], config.listeners[i].places, now);
    is_unused = is_unused && !may_accept_devices(config.listeners[i], *made[i], authority);
  }
  if (const SourceLine* const at = is_unused ? find_place(config.places, "device_ca") : nullptr) {
    notices.push_back({Problem::Kind::notice, at->file, at->line,
                       "no listener accepts the certificates of the device CA: give one 'cafile " +
                           config.device_ca + "/ca.crt' and 'require_certificate true'"});
  }
  return notices;
}

void add_tls_notices(std::vector<Problem>& notices, const TlsContext& context,
                     const KeyPlaces& places, WallMillis now) {
  for (TlsConcern& each : concerns_of(context.terms(), now)) {
    notices.push_back(notice_at(places, each.key, std::move(each.text)));
  }
}

Result<std::vector<OpenListener>> open_listeners(const Config& config, std::uint16_t shards) {
  std::vector<OpenListener> all;
  make_ticket_secret(config);
  const Bytes tickets = read_ticket_secret(config);
  const std::string device_ca = device_ca_name(config);
  for (const ListenerConfig& listener : config.listeners) {
    const std::size_t first = all.size();
    const std::uint16_t sockets = listener.is_http() ? 1 : shards;
    if (listener.is_unix) {
      auto open = open_path(listener, sockets);
      if (!open) return open.error();
      all.push_back(std::move(*open));
    } else {
      // `listener auto` for both loopback addresses: the second takes the port of the first.
      std::uint16_t port = listener.port;
      if (port == 0 && listener.optional && !all.empty()) port = all.back().port;
      const auto opened = open_addresses(listener, sockets, port, all);
      if (!opened) return opened.error();
    }
    const auto shared = std::make_shared<Listener>();
    shared->number = static_cast<std::uint16_t>(&listener - config.listeners.data());
    if (listener.max_connections > 0) shared->max_connections = listener.max_connections;
    shared->refused_versions = refused_versions(listener.accepted_versions).value_or(0);
    shared->mount_point = listener.mount_point;
    if (!listener.http_dir.empty())
      shared->http_dir = std::make_shared<HttpDirectory>(listener.http_dir);
    shared->max_qos = static_cast<mqtt::Qos>(listener.max_qos);
    std::shared_ptr<const TlsContext> tls;
    const std::vector<std::string> faults = make_tls(config, listener, tickets, device_ca, tls);
    if (!faults.empty()) return Error{Errc::invalid, faults.front()};
    shared->set_tls(std::move(tls));
    shared->identity_from = listener.use_identity_as_username  ? IdentityFrom::common_name
                            : listener.use_subject_as_username ? IdentityFrom::subject
                                                               : IdentityFrom::connect;
    shared->proxy_version = listener.proxy_version;
    for (const std::string& each : listener.trusted_proxies) shared->trusted_proxies.add(each);
    shared->needs_proxy_certificate = listener.needs_proxy_certificate();
    shared->websockets = listener.protocol == ListenerProtocol::websockets;
    shared->takes_https = serves_aws_devices(config, listener);
    shared->websocket_origins = listener.websockets_origin;
    for (std::size_t i = first; i < all.size(); ++i) {
      all[i].listener = shared;
      all[i].http_protocol = listener.http_protocol();
    }
  }
  if (all.empty()) return Error{Errc::invalid, "no listener could be opened"};
  return all;
}

Result<void> write_port_file(const std::string& path, const std::vector<OpenListener>& listeners) {
  const std::string draft = path + ".new";
  {
    std::ofstream out{draft, std::ios::trunc};
    for (const OpenListener& each : listeners) out << each.address << '\t' << each.port << '\n';
    out.close();
    if (!out) return Error{Errc::io, "cannot write the port file " + draft};
  }
  if (std::rename(draft.c_str(), path.c_str()) != 0) {
    return Error{Errc::io, "cannot rename the port file to " + path};
  }
  return {};
}

}  // namespace naru::broker
