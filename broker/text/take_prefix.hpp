// broker/text/take_prefix.hpp
//
// No IO. Any thread.
#pragma once

#include "storage/base/bytes.hpp"

namespace naru::broker {

// Removes the prefix and returns true if the text starts with it.
inline bool take_prefix(BytesView& text, BytesView prefix) {
  const bool has_it = text.starts_with(prefix);
  if (has_it) text.remove_prefix(prefix.size());
  return has_it;
}

}  // namespace naru::broker
