// test/fuzz/source_position_fuzz.cpp
//
// No offset metadata moves a source's offset, or makes its check begin outside the log.

#include <cstddef>
#include <cstdint>

#include "broker/sink/source_position_check.hpp"
#include "storage/base/check.hpp"

namespace {

using namespace naru::broker;

// Not inlined, so that the coverage report shows whether an input has reached it.
[[gnu::noinline]] void check_source_position(const SourcePosition& position) {
  NARU_CHECK(parse_source_position(position.offset, offset_metadata_of(position)) == position);
  const std::int64_t start = PositionCheck{position}.start().offset;
  NARU_CHECK(start >= 0 && start < position.offset);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::int64_t offset = 10;
  const auto position = parse_source_position(offset, {reinterpret_cast<const char*>(data), size});
  NARU_CHECK(position.offset == offset);
  if (position != SourcePosition{offset}) check_source_position(position);
  return 0;
}
