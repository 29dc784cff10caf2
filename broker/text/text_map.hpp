// broker/text/text_map.hpp
//
// TextMap is a hash table by string, in which a view can be looked up without a copy.
#pragma once

#include <functional>

#include <boost/unordered/unordered_flat_map.hpp>

#include "storage/base/bytes.hpp"

namespace naru::broker {

struct TextHash {
  using is_transparent = void;
  std::size_t operator()(BytesView text) const { return std::hash<BytesView>{}(text); }
};
struct TextEqual {
  using is_transparent = void;
  bool operator()(BytesView a, BytesView b) const { return a == b; }
};
template <class Value>
using TextMap = boost::unordered_flat_map<Bytes, Value, TextHash, TextEqual>;

}  // namespace naru::broker
