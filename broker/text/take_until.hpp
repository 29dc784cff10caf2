// broker/text/take_until.hpp
//
// Splits text at a separator, one piece at a time. No IO. Any thread.
#pragma once

#include <algorithm>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Removes the text up to the first separator, with that separator, and returns the text.
inline BytesView take_until(BytesView& text, char separator) {
  const BytesView taken = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(taken.size() + 1, text.size()));
  return taken;
}

}  // namespace naru::broker
