// A library for LD_PRELOAD that counts a process's calls of malloc() and the bytes that it passes
// to memcpy() and memmove(). Copies that the compiler has inlined are not seen. It needs glibc.
//
// The two counters are native 64-bit integers in the file $NARU_COUNTS/PID, which counts.py reads
// while the process runs.
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <cstdlib>

// The labels give these functions the C library's names without redeclaring its functions.
void* libc_malloc(std::size_t size) asm("__libc_malloc");
void* libc_memmove(void* to, const void* from, std::size_t size,
                   std::size_t capacity) asm("__memmove_chk");
void* counted_malloc(std::size_t size) asm("malloc");
void* counted_memcpy(void* to, const void* from, std::size_t size) asm("memcpy");
void* counted_memmove(void* to, const void* from, std::size_t size) asm("memmove");

namespace {

struct Counters {
  std::atomic<std::uint64_t> allocations, copied_bytes;
};

Counters* counters = nullptr;  // Null until the file is mapped.

[[gnu::constructor]] void map_counters() {
  const char* const directory = std::getenv("NARU_COUNTS");
  std::array<char, 4096> path{};
  if (directory == nullptr ||
      std::snprintf(path.data(), path.size(), "%s/%d", directory, ::getpid()) < 0)
    return;
  const int file = ::open(path.data(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
  if (file < 0 || ::ftruncate(file, sizeof(Counters)) != 0) std::abort();
  void* const mapped =
      ::mmap(nullptr, sizeof(Counters), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (mapped == MAP_FAILED) std::abort();
  ::close(file);
  counters = static_cast<Counters*>(mapped);
}

void* count_copy(void* to, const void* from, std::size_t size) {
  if (counters != nullptr) counters->copied_bytes.fetch_add(size, std::memory_order_relaxed);
  return libc_memmove(to, from, size, size);
}

}  // namespace

void* counted_malloc(std::size_t size) {
  if (counters != nullptr) counters->allocations.fetch_add(1, std::memory_order_relaxed);
  return libc_malloc(size);
}

void* counted_memcpy(void* to, const void* from, std::size_t size) {
  return count_copy(to, from, size);
}

void* counted_memmove(void* to, const void* from, std::size_t size) {
  return count_copy(to, from, size);
}
