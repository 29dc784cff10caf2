// test/fuzz/description_fuzz.cpp
//
// Any bytes are a description or an error, and the export of a description reads back unchanged.

#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "tools/naru/description/description.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::tools;
  Description first, second;
  if (!add_description_file(first, "fuzz", {reinterpret_cast<const char*>(data), size})) return 0;
  const std::string text = format_description(first, first.kinds);
  if (!add_description_file(second, "export", text)) std::abort();
  if (second.definitions.size() != first.definitions.size()) std::abort();
  if (format_description(second, second.kinds) != text) std::abort();
  return 0;
}
