// test/support/measuring.hpp
//
// The switch for upper bounds on real time or memory in unit tests.
#pragma once

#include <cstdlib>
#include <string_view>

namespace naru::test {

// Returns true if the environment has NARU_MEASURE=1. A test asserts an upper bound only then, and
// needs the tag [measures]: `test/run.sh --long` runs those tests alone with the variable set.
inline bool is_measuring() {
  const char* const value = std::getenv("NARU_MEASURE");
  return value != nullptr && std::string_view{value} == "1";
}

}  // namespace naru::test
