// test/fuzz/proxy_fuzz.cpp
//
// Goal: no bytes make the PROXY decoder read out of bounds, and a header that is whole is whole
// whatever follows. Method: both versions over the same bytes; a whole one again without what is
// behind it. A verified name must be a valid string from the header.

#include <cstddef>
#include <cstdint>

#include "broker/mqtt/topics.hpp"
#include "broker/mqtt/transport/proxy_header.hpp"
#include "storage/base/check.hpp"

namespace {

[[gnu::noinline]] void check_verified_name(naru::BytesView header, naru::BytesView name) {
  NARU_CHECK(naru::mqtt::valid_utf8(name) && header.find(name) != naru::BytesView::npos);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::transport;
  const naru::BytesView wire{reinterpret_cast<const char*>(data), size};
  for (const unsigned version : {1u, 2u}) {
    ProxyHeader header;
    if (decode_proxy_header(wire, version, header) != ProxyVerdict::complete) continue;
    NARU_CHECK(header.size > 0 && header.size <= wire.size());
    ProxyHeader again;
    const auto verdict = decode_proxy_header(wire.substr(0, header.size), version, again);
    NARU_CHECK(verdict == ProxyVerdict::complete && again.address == header.address);
    NARU_CHECK(again.verified_name == header.verified_name);
    if (!header.verified_name) continue;
    NARU_CHECK(version == 2 && !header.address.empty());
    check_verified_name(wire.substr(0, header.size), *header.verified_name);
  }
  return 0;
}
