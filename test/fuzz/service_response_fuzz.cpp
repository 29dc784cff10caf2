// Checks that no response body is read out of bounds, and that no other member hides a denial.

#include <cstddef>
#include <cstdint>

#include "broker/auth/service_response.hpp"
#include "storage/base/check.hpp"

namespace {

using naru::broker::BodyVerdict, naru::broker::read_body_verdict;

// Not inlined, so that the coverage report shows whether an input got here: see seeds.py.
[[gnu::noinline]] void check_denying_object(const naru::Bytes& object) {
  NARU_CHECK(read_body_verdict("\r\n " + object, false) == BodyVerdict::denial);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const naru::Bytes body{reinterpret_cast<const char*>(data), size};
  const BodyVerdict verdict = read_body_verdict(body, false);
  NARU_CHECK(verdict != BodyVerdict::unknown);
  if (verdict == BodyVerdict::denial && body.starts_with('{')) check_denying_object(body);
  NARU_CHECK(read_body_verdict(R"({"result":"deny","a":)" + body + "}", false) ==
             BodyVerdict::denial);
  return 0;
}
