// storage/base/spares.hpp
//
// Spares keeps emptied containers for reuse, where thousands are in flight at once and the
// allocator's own cache is too small for that.
//
// No IO. Used on one thread. It holds at most as many as were in use at once, and shrinks when its
// owner calls shrink().
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

namespace naru {

template <class Container, std::size_t capacity_max>
class Spares {
 public:
  // Returns an empty container, which may have capacity.
  Container take() {
    if (spares_.empty()) return {};
    Container spare = std::move(spares_.back());
    spares_.pop_back();
    return spare;
  }
  void give(Container used) {
    if (used.capacity() == Container{}.capacity() || used.capacity() > capacity_max) return;
    used.clear();
    spares_.push_back(std::move(used));
  }
  // Frees a sixteenth of them.
  void shrink() {
    spares_.resize(spares_.size() * 15 / 16);
    if (spares_.empty()) spares_.shrink_to_fit();
  }
  std::size_t size() const { return spares_.size(); }

 private:
  std::vector<Container> spares_;
};

}  // namespace naru
