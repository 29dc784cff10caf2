// test/fuzz/provisioning_fuzz.cpp
//
// Goal: no request, CSR, template or stored identity crashes the device CA, and a name from a
// template is valid. Method: the first line is a topic, and the rest is tried as each of them.

#include <cstddef>
#include <cstdint>

#include "broker/auth/device_authority.hpp"
#include "broker/services/provisioning/provisioning_messages.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru;
  using namespace naru::broker;
  constexpr WallMillis now = 1'800'000'000'000;
  static const SignedCertificate root = DeviceAuthority::create("CA", now, Seconds{60});
  static const DeviceAuthority authority = *DeviceAuthority::parse(root.pem, root.private_key_pem);

  BytesView body{reinterpret_cast<const char*>(data), size};
  const Bytes topic{take_until(body, '\n')};
  ProvisioningCall call;
  if (const auto error = parse_provisioning_call({1, {}, topic, Bytes{body}}, call)) {
    NARU_CHECK(reject_provisioning(topic, *error).topic == topic + "/rejected");
  } else if (call.csr) {
    const auto issued = authority.issue("car", call.csr, now, Seconds{60});
    NARU_CHECK(!issued || parse_certificate(issued->pem)->id == issued->id);
  }
  NARU_CHECK(!open_ownership("secret", "claim", call.ownership_token, now));
  if (const auto terms = parse_template("car", body)) {
    const auto name = terms->name_for({{"name", topic}});
    NARU_CHECK(!name || check_ca_name(*name));
  }
  if (const auto identity = decode_identity(body))
    NARU_CHECK(decode_identity(encode_identity(*identity)));
  return 0;
}
