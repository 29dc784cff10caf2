// storage/base/spares.hpp
//
// SparePool keeps used objects for reuse, where thousands are in flight at once and the allocator's
// own cache is too small for that. Spares is such a pool for containers.
//
// No IO. Used on one thread. It holds at most as many as were in use at once, and shrinks when its
// owner calls shrink().
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

namespace naru {

template <class T>
class SparePool {
 public:
  // Returns a default T if the pool is empty.
  T take() {
    if (spares_.empty()) return {};
    T spare = std::move(spares_.back());
    spares_.pop_back();
    return spare;
  }
  void give(T used) { spares_.push_back(std::move(used)); }
  // Frees a sixteenth of them.
  void shrink() {
    spares_.resize(spares_.size() * 15 / 16);
    if (spares_.empty()) spares_.shrink_to_fit();
  }

 private:
  std::vector<T> spares_;
};

template <class Container, std::size_t capacity_max>
class Spares {
 public:
  // Returns an empty container, which may have capacity.
  Container take() { return pool_.take(); }
  void give(Container used) {
    if (used.capacity() == Container{}.capacity() || used.capacity() > capacity_max) return;
    used.clear();
    pool_.give(std::move(used));
  }
  void shrink() { pool_.shrink(); }

 private:
  SparePool<Container> pool_;
};

}  // namespace naru
