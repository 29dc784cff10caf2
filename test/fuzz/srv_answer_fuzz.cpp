// test/fuzz/srv_answer_fuzz.cpp
//
// Goal: no bytes of a name server make the decoder read out of bounds or go on for ever, and what
// it finds can be called. Method: every target is looked at.

#include <cstddef>
#include <cstdint>

#include "cluster/wire/srv_answer.hpp"
#include "storage/base/check.hpp"

namespace {

// Not inlined, so that the coverage report shows whether an input got here: see seeds.py.
[[gnu::noinline]] void check_target(const naru::cluster::SrvTarget& target) {
  NARU_CHECK(target.port != 0 && !target.host.empty() && target.host.size() < 256);
  NARU_CHECK(target.host.find('\0') == std::string::npos);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::cluster;
  const auto targets = decode_srv_answer({reinterpret_cast<const char*>(data), size});
  if (!targets) return 0;
  NARU_CHECK(targets->size() <= srv_targets_most);
  for (const SrvTarget& each : *targets) check_target(each);
  return 0;
}
