// test/sim/fleet/heap_bytes.cpp
#include "test/sim/fleet/heap_bytes.hpp"

#include <malloc.h>

#include <cstdlib>
#include <new>

namespace {

std::int64_t bytes_in_use = 0;

}  // namespace

std::int64_t naru::test::heap_bytes() { return bytes_in_use; }

// The other forms, except the aligned ones, call these.
void* operator new(std::size_t size) {
  void* const block = std::malloc(size);
  if (block == nullptr) throw std::bad_alloc{};
  bytes_in_use += static_cast<std::int64_t>(malloc_usable_size(block));
  return block;
}

void operator delete(void* block) noexcept {
  bytes_in_use -= static_cast<std::int64_t>(malloc_usable_size(block));
  std::free(block);
}

void operator delete(void* block, std::size_t) noexcept { operator delete(block); }
