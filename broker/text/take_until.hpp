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

// Removes the next word, with the spaces and tabs before it, and returns the word.
inline BytesView take_word(BytesView& text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  const BytesView word = text.substr(0, text.find_first_of(" \t"));
  text.remove_prefix(word.size());
  return word;
}

}  // namespace naru::broker
