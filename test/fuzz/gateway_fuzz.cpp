// test/fuzz/gateway_fuzz.cpp
//
// Reads the input as the topic of a gateway's request, and as the value of naru-age.

#include "broker/mqtt/age_claim.hpp"
#include "broker/mqtt/gateway_protocol.hpp"
#include "broker/mqtt/topics.hpp"
#include "storage/base/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace mqtt = naru::mqtt;
  const naru::Bytes text(data, data + size);
  if (size > mqtt::string_size_limit || !mqtt::valid_utf8(text)) return 0;
  if (const auto request = mqtt::parse_gateway_request(text))
    NARU_CHECK(!request->device.empty() && request->device.find('/') == naru::BytesView::npos);
  naru::Bytes properties;
  mqtt::append_user_property(properties, mqtt::age_property, text);
  const auto before = mqtt::claimed_age(properties);
  mqtt::add_age(properties, 5);
  const auto after = mqtt::claimed_age(properties);
  NARU_CHECK(mqtt::claims_age(properties) && (!after || before == *after - 5));
  mqtt::erase_user_property(properties, mqtt::age_property);
  NARU_CHECK(properties.empty());
  return 0;
}
