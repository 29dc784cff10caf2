// broker/app/store/node_id_text.hpp
//
// How the status and the names of backups show a node's id. Pure function.
#pragma once

#include <array>
#include <cstdint>
#include <cstdio>
#include <string>

namespace naru::broker {

// Returns 16 hexadecimal digits.
inline std::string node_id_text(std::uint64_t node) {
  std::array<char, 17> text{};
  std::snprintf(text.data(), text.size(), "%016llx", static_cast<unsigned long long>(node));
  return text.data();
}

}  // namespace naru::broker
