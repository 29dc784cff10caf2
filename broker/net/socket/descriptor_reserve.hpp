// broker/net/socket/descriptor_reserve.hpp
//
// DescriptorReserve keeps the highest file descriptors of the process from clients' connections, so
// that the store, sinks, peers and the control socket can always open theirs. Every acceptor of
// clients calls admit(). Nothing is counted: the kernel assigns the lowest free number, so a
// connection gets a reserved number only if all others are in use.
//
// Does IO. Any thread. The process has one, as it has one limit. A raised limit applies at once.
#pragma once

#include <cstddef>
#include <mutex>
#include <optional>
#include <string>

#include "storage/base/clock.hpp"
#include "storage/base/rate_limit.hpp"

namespace naru::broker {

// How a limit of open files is divided.
struct DescriptorShares {
  static DescriptorShares of_process();

  bool is_reserved(int fd) const { return fd >= limit - reserved; }
  // The table and blob files that the store may keep open. They take at most half of the reserve.
  int store_tables() const;
  // The reserved descriptors that connections to the control socket may take.
  std::size_t control_connections() const { return static_cast<std::size_t>(reserved / 4); }

  int limit = 0;
  int reserved = 0;
};

class DescriptorReserve {
 public:
  static DescriptorReserve& of_process();

  // Returns false if the accepted connection has a reserved descriptor. The caller must close it at
  // once. Logs the rejection, at most once a minute.
  bool admit(int fd);
  // Returns a sentence for the status for a minute after a rejection, and otherwise nothing.
  std::string problem() const;

 private:
  static constexpr Seconds report_interval{60};

  mutable std::mutex mutex_;
  RateLimit log_limit_{report_interval};
  std::optional<Instant> rejected_at_;  // Of the last rejection.
  int limit_at_rejection_ = 0;
};

}  // namespace naru::broker
