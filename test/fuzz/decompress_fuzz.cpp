// test/fuzz/decompress_fuzz.cpp
//
// Goal: no payload expands beyond the limit, or changes how the next payload is read.
// Method: the input is decompressed in each format, before and after its own first half.

#include "broker/rules/payload/decompress.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using naru::broker::decompress_payload;
  using enum naru::broker::PayloadCompression;
  constexpr std::size_t limit = 4'096;
  const naru::BytesView input{reinterpret_cast<const char*>(data), size};
  for (const auto format : {automatic, gzip, zstd, lz4, snappy}) {
    const auto first = decompress_payload(format, input, limit);
    static_cast<void>(decompress_payload(format, input.substr(0, size / 2), limit));
    const auto second = decompress_payload(format, input, limit);
    NARU_CHECK(first.has_value() == second.has_value());
    if (first) NARU_CHECK(*first == *second && first->value_or("").size() <= limit);
  }
  return 0;
}
