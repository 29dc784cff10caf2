// test/sim/fleet/heap_bytes.hpp
//
// A program that calls this function gets an `operator new` that counts.
#pragma once

#include <cstdint>

namespace naru::test {

// Returns the bytes that `new` has allocated and that are not yet deleted. One thread only.
std::int64_t heap_bytes();

}  // namespace naru::test
