// broker/fleet/device/path_text.hpp
//
// The name of a field of a device's state, for messages.
//
// No IO. Any thread.
#pragma once

#include "broker/rules/expression.hpp"

namespace naru::broker {

// Returns a name such as `tyres[0].bar`.
inline Bytes path_text(const JsonPath& path) {
  Bytes text;
  for (const JsonStep& step : path) {
    if (const Bytes* const name = std::get_if<Bytes>(&step)) {
      text.append(text.empty() ? "" : ".").append(*name);
    } else {
      text += "[" + std::to_string(std::get<std::size_t>(step)) + "]";
    }
  }
  return text.empty() ? "the state" : text;
}

}  // namespace naru::broker
