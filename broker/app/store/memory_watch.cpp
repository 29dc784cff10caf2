#include "broker/app/store/memory_watch.hpp"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <utility>

#include "broker/app/store/cgroup_memory.hpp"
#include "broker/app/store/free_memory.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

constexpr std::uint64_t mebibyte = 1024 * 1024;
constexpr std::uint64_t fastest_growth = 256 * mebibyte;  // In a second, by what clients send.

std::uint64_t nine_tenths(std::uint64_t bytes) { return bytes / 10 * 9; }

// What is ours alone: pages of files go by themselves when they are needed.
std::uint64_t used_memory() {
  std::ifstream in{"/proc/self/statm"};
  std::uint64_t all = 0, resident = 0, shared = 0;
  if (!(in >> all >> resident >> shared)) return 0;
  return (resident - std::min(resident, shared)) * static_cast<std::uint64_t>(::getpagesize());
}

std::uint64_t machine_memory() {
  const auto pages = static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES));
  std::ifstream groups{"/proc/self/cgroup"};
  return std::min(pages * static_cast<std::uint64_t>(::getpagesize()),
                  cgroup_memory_limit(groups, "/sys/fs/cgroup"));
}

// malloc_trim() does not reach what is free at the top of a thread's arena, and left to itself
// glibc lets that grow to 64 MiB in each: mallopt(3). What a packet takes is not to be mapped each
// time.
void bound_free_memory(std::uint64_t limit) {
  const auto kept = static_cast<int>(std::clamp(limit / 64, mebibyte / 4, 8 * mebibyte));
  ::mallopt(M_TRIM_THRESHOLD, kept);
  ::mallopt(M_MMAP_THRESHOLD, kept / 2);
  // No other thread can use the gaps in a thread's arena. With an arena for each thread, the gaps
  // of an old broker take a third of the limit of `profile pi`.
  constexpr std::uint64_t memory_per_arena = 32 * mebibyte, arenas_max = 8;
  if (limit < arenas_max * memory_per_arena)
    ::mallopt(M_ARENA_MAX, static_cast<int>(std::max<std::uint64_t>(1, limit / memory_per_arena)));
}

}  // namespace

MemoryWatch::MemoryWatch(std::uint64_t limit)
    : MemoryWatch(limit, {used_memory, release_free_memory}) {
  bound_free_memory(limit_);
}

MemoryWatch::MemoryWatch(std::uint64_t limit, Source source)
    : limit_(limit != 0 ? limit : nine_tenths(machine_memory())), source_(std::move(source)) {}

bool MemoryWatch::look() {
  const std::uint64_t mark = is_high_ ? nine_tenths(limit_) : limit_;
  std::uint64_t used = source_.used();
  if (used >= mark) {
    source_.give_back();
    used = source_.used();
  }
  used_ = used;
  const bool high = used >= mark;
  if (high == is_high_.exchange(high)) return false;
  log(Severity::warning, "memory_limit",
      {{"used_mb", used / mebibyte},
       {"limit_mb", limit_ / mebibyte},
       {"new_work", high ? "refused" : "taken"}});
  return true;
}

Millis MemoryWatch::look_every() const {
  if (is_high_) return Millis{100};
  const std::uint64_t room = limit_ - std::min<std::uint64_t>(used_, limit_);
  const std::uint64_t full_in_ms = room / (fastest_growth / 1000);
  return Millis{std::clamp<std::uint64_t>(full_in_ms, 10, 1000)};
}

std::vector<std::string> MemoryWatch::problems() const {
  if (!is_high_) return {};
  return {"memory_limit is reached (" + std::to_string(used_ / mebibyte) + " of " +
          std::to_string(limit_ / mebibyte) +
          " MiB); rejected until memory is freed: clients without a session, messages for "
          "sessions, records for streams"};
}

}  // namespace naru::broker
