// broker/app/store/free_memory.cpp
#include "broker/app/store/free_memory.hpp"

#include <malloc.h>

// Null unless the program has mimalloc, as that of deploy/optimize.sh does.
extern "C" [[gnu::weak]] void mi_collect(bool force) noexcept;

namespace naru::broker {

void release_free_memory() {
  if (mi_collect != nullptr) return mi_collect(true);
  ::malloc_trim(0);
}

}  // namespace naru::broker
