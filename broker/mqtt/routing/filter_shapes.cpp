#include "broker/mqtt/routing/filter_shapes.hpp"

#include <algorithm>
#include <bit>

namespace naru::broker {

FilterShapes::Shape FilterShapes::shape_of(BytesView filter) {
  Shape shape;
  shape.has_hash = filter.ends_with('#');
  if (shape.has_hash && filter.size() == 1) return shape;
  if (shape.has_hash) filter.remove_suffix(2);
  const Levels levels = levels_of(filter);
  shape.levels = levels.count;
  for (std::size_t level = 0; level < std::min<std::size_t>(levels.count, levels_most); ++level) {
    const bool is_plus = levels.ends[level] != 0 && filter[levels.ends[level] - 1] == '+';
    if (is_plus) shape.plus |= std::uint64_t{1} << level;
  }
  return shape;
}

FilterShapes::Levels FilterShapes::levels_of(BytesView topic) {
  Levels levels;
  for (std::size_t at = 0; levels.count <= levels_most;) {
    const std::size_t end = std::min(topic.find('/', at), topic.size());
    levels.ends[levels.count++] = static_cast<std::uint32_t>(end);
    if (end == topic.size()) break;
    at = end + 1;
  }
  return levels;
}

bool FilterShapes::fits(const Shape& shape, const Levels& levels, BytesView topic) {
  // A wildcard in the first level does not see topics that begin with '$'.
  const bool begins_wild = (shape.plus & 1) != 0 || shape.levels == 0;
  if (begins_wild && topic.starts_with('$')) return false;
  return shape.has_hash ? shape.levels <= levels.count : shape.levels == levels.count;
}

std::size_t FilterShapes::write(const Shape& shape, const Levels& levels, BytesView topic,
                                char* const text) {
  char* out = text;
  std::size_t from = 0;  // What of the topic is written.
  for (std::uint64_t plus = shape.plus; plus != 0; plus &= plus - 1) {
    const auto level = static_cast<std::size_t>(std::countr_zero(plus));
    const std::size_t begin = level == 0 ? 0 : levels.ends[level - 1] + 1;
    out += topic.substr(from, begin - from).copy(out, begin - from);
    *out++ = '+';
    from = levels.ends[level];
  }
  if (shape.levels != 0) {
    const std::size_t end = levels.ends[shape.levels - 1];
    out += topic.substr(from, end - from).copy(out, end - from);
    if (shape.has_hash) *out++ = '/';
  }
  if (shape.has_hash) *out++ = '#';
  return static_cast<std::size_t>(out - text);
}

std::vector<FilterShapes::Shape>::iterator FilterShapes::find(const Shape& shape) {
  return std::ranges::find_if(shapes_, [&](const Shape& each) {
    return each.plus == shape.plus && each.levels == shape.levels &&
           each.has_hash == shape.has_hash;
  });
}

bool FilterShapes::add(BytesView filter) {
  const Shape shape = shape_of(filter);
  if (shape.levels > levels_most) return false;
  auto known = find(shape);
  if (known == shapes_.end()) {
    if (shapes_.size() == most) return false;
    known = shapes_.insert(known, shape);
  }
  ++known->filters;
  return true;
}

void FilterShapes::remove(BytesView filter) {
  const auto known = find(shape_of(filter));
  if (--known->filters == 0) shapes_.erase(known);
}

}  // namespace naru::broker
