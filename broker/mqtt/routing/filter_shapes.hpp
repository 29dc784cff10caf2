// broker/mqtt/routing/filter_shapes.hpp
//
// FilterShapes lets filters with wildcards lie in a hash table. Filters of one shape have their '+'
// at the same levels, and end with '#' or do not: of them a topic matches one at most, whose text
// follows from the topic. So a topic takes one look-up for each shape, whatever number of filters
// there is.
//
//   shape 1/+/1/#   topic fleet/7/door/left   ->   is there a fleet/+/door/# ?
//
// Sans-IO. Lives on one thread; not thread-safe. A member of FilterIndex. Bounded by `most`:
// filters of more shapes have to lie elsewhere, since every publish pays for each. Source: tuple
// space search, Srinivasan, Suri and Varghese, SIGCOMM 1999.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "storage/base/bytes.hpp"

namespace naru::broker {

class FilterShapes {
 public:
  static constexpr std::size_t most = 16, levels_most = 64;

  // False: there are too many shapes, or it has too many levels. REQUIRES: it has a wildcard.
  bool add(BytesView filter);
  void remove(BytesView filter);  // REQUIRES: add() took it.
  // Gives every text that a filter must have to be of one of the shapes and match the topic.
  template <class Visitor>
  void each_match(BytesView topic, Visitor&& visit) const {
    if (shapes_.empty()) return;
    const Levels levels = levels_of(topic);
    const std::size_t longest = topic.size() + levels_most + 2;  // An empty level becomes '+'.
    std::array<char, 256> small;
    Bytes large(longest > small.size() ? longest : 0, '\0');
    char* const text = large.empty() ? small.data() : large.data();
    for (const Shape& shape : shapes_) {
      if (fits(shape, levels, topic)) visit(BytesView{text, write(shape, levels, topic, text)});
    }
  }

 private:
  struct Shape {
    std::uint64_t plus = 0;    // A bit for each level.
    std::uint32_t levels = 0;  // Before the '#'.
    bool has_hash = false;
    std::uint32_t filters = 0;
  };
  struct Levels {
    std::uint32_t count = 0;                          // levels_most + 1: more.
    std::array<std::uint32_t, levels_most + 1> ends;  // Of the first ones.
  };
  static Shape shape_of(BytesView filter);
  static Levels levels_of(BytesView topic);
  static bool fits(const Shape& shape, const Levels& levels, BytesView topic);
  static std::size_t write(const Shape& shape, const Levels& levels, BytesView topic, char* text);
  std::vector<Shape>::iterator find(const Shape& shape);

  std::vector<Shape> shapes_;
};

}  // namespace naru::broker
