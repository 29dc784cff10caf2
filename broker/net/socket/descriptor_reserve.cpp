// broker/net/socket/descriptor_reserve.cpp
#include "broker/net/socket/descriptor_reserve.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <limits>

#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr const char* open_files_remedy = "raise it with LimitNOFILE= of the unit, or ulimit -n";

}  // namespace

DescriptorShares DescriptorShares::of_process() {
  constexpr int reserved_min = 128, reserved_max = 1'024;
  rlimit files{RLIM_INFINITY, RLIM_INFINITY};
  ::getrlimit(RLIMIT_NOFILE, &files);
  const auto limit =
      static_cast<int>(std::min<rlim_t>(files.rlim_cur, std::numeric_limits<int>::max()));
  return {limit, std::min(limit / 2, std::clamp(limit / 4, reserved_min, reserved_max))};
}

int DescriptorShares::store_tables() const {
  constexpr int cache_shards = 64;  // RocksDB rounds its cache of tables up to a multiple of this.
  constexpr int tables_max = 256;
  return std::clamp(reserved / 2 / cache_shards * cache_shards, cache_shards, tables_max);
}

DescriptorReserve& DescriptorReserve::of_process() {
  static DescriptorReserve reserve;
  return reserve;
}

bool DescriptorReserve::admit(int fd) {
  const DescriptorShares shares = DescriptorShares::of_process();
  if (!shares.is_reserved(fd)) return true;
  const Instant now = SystemClock{}.now();
  RateLimit::Verdict verdict;
  {
    const std::lock_guard lock{mutex_};
    rejected_at_ = now;
    limit_at_rejection_ = shares.limit;
    verdict = log_limit_.ask({}, now);
  }
  if (verdict.pass) {
    log(Severity::warning, "open_files_limit_reached",
        {{"limit", shares.limit},
         {"reserved", shares.reserved},
         {"effect", "new connections are rejected"},
         {"remedy", open_files_remedy},
         {"more_before", verdict.swallowed}});
  }
  return false;
}

std::string DescriptorReserve::problem() const {
  const int limit = DescriptorShares::of_process().limit;
  const std::lock_guard lock{mutex_};
  if (!rejected_at_ || SystemClock{}.now() >= *rejected_at_ + report_interval ||
      limit > limit_at_rejection_)
    return {};
  return "new connections are rejected because of the limit of " + std::to_string(limit) +
         " open files; " + open_files_remedy;
}

}  // namespace naru::broker
