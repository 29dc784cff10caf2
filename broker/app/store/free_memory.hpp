// broker/app/store/free_memory.hpp
#pragma once

namespace naru::broker {

// Returns freed memory to the system, with glibc's allocator or with mimalloc. Any thread.
void release_free_memory();

}  // namespace naru::broker
