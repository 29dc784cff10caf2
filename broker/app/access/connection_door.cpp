#include "broker/app/access/connection_door.hpp"

#include <algorithm>

#include "broker/auth/certificate_fields.hpp"
#include "broker/shard/loop/shard_host.hpp"
#include "broker/text/ip_address.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

Bytes source_of(BytesView address) {
  const std::optional<IpAddress> ip = IpAddress::of_peer(address);
  return ip ? IpRange::of_client(*ip).first.text() : Bytes{};
}

void ConnectionDoor::set_limits(const LimitConfig& limits) {
  const std::lock_guard lock{mutex_};
  std::int64_t connections = -1;
  for (const std::int64_t limit : {limits.max_connections, limits.max_clients}) {
    if (limit > 0 && (connections < 0 || limit < connections)) connections = limit;
  }
  quota_.set_limits(
      {connections, limits.connections_per_address, limits.connection_rate,
       limits.connection_rate_per_address,
       connections == limits.max_connections ? "global_max_connections" : "global_max_clients"});
}

void ConnectionDoor::set_full_memory(bool is_full, std::uint64_t memory_limit) {
  const std::lock_guard lock{mutex_};
  quota_.set_full_memory(is_full, memory_limit);
}

ConnectionQuota::Refusal ConnectionDoor::admit(int fd, Listener& listener, BytesView address,
                                               Instant now) {
  if (!listener.admit()) {
    return ExceededLimit{Denial::Kind::full, "max_connections",
                         static_cast<std::uint64_t>(listener.max_connections)};
  }
  // A load balancer's own address says nothing.
  const Bytes source = listener.is_proxy(address) ? Bytes{} : source_of(address);
  const std::lock_guard lock{mutex_};
  const auto refusal = quota_.admit(fd, source, now);
  if (refusal) listener.connection_gone();
  return refusal;
}

ConnectionQuota::Refusal ConnectionDoor::locate(int fd, BytesView address, Instant now) {
  const Bytes source = source_of(address);
  const std::lock_guard lock{mutex_};
  return quota_.locate(fd, source, now);
}

void ConnectionDoor::enter(Listener& listener) {
  listener.admit();
  const std::lock_guard lock{mutex_};
  quota_.enter();
}

void ConnectionDoor::gone(int fd, Listener& listener) {
  listener.connection_gone();
  const std::lock_guard lock{mutex_};
  quota_.gone(fd);
}

std::int64_t ConnectionDoor::open() const {
  const std::lock_guard lock{mutex_};
  return quota_.open();
}

void ConnectionDoor::log_failure(const ChannelFailure& failure, Instant now) {
  Bytes name, serial;
  if (failure.refused != nullptr) {
    name = failure.refused->value(CertificateField::common_name);
    serial = failure.refused->value(CertificateField::serial);
  }
  RateLimit::Verdict verdict;
  {
    const std::lock_guard lock{mutex_};
    verdict =
        failures_.ask(failure.address, failure.refused == nullptr ? "" : serial + ' ' + name, now);
  }
  if (!verdict.pass) return;
  const char* const event = failure.was_open ? "connection_failed" : "handshake_failed";
  const LogField address{"address", failure.address}, reason{"reason", failure.why},
      more{"more_before", verdict.swallowed};
  if (failure.refused == nullptr) return log(Severity::warning, event, {address, reason, more});
  log(Severity::warning, event, {address, reason, {"common_name", name}, {"serial", serial}, more});
}

}  // namespace naru::broker
