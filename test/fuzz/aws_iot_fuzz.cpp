// test/fuzz/aws_iot_fuzz.cpp
//
// Goal: every response to a device of AWS IoT is valid JSON, and an HTTPS request gives the same
// packets however it is cut into reads. Method: each line of the input is tried as a topic, a
// request and a signature, and the whole as HTTP.

#include <cstddef>
#include <cstdint>

#include "broker/fleet/aws_iot/job_documents.hpp"
#include "broker/fleet/aws_iot/shadow_documents.hpp"
#include "broker/net/aws/sigv4.hpp"
#include "broker/net/socket/https_publisher.hpp"
#include "broker/session/topics/aws_topics.hpp"
#include "broker/text/take_until.hpp"
#include "storage/base/check.hpp"

namespace {

using namespace naru;
using namespace naru::broker;

void try_shadow(BytesView body, DeviceState& shadow) {
  const AwsMessage request{body};
  StateUpdate update;
  auto error = check_shadow_request({}, body, request);
  if (!error) error = read_shadow_update(request, update);
  if (error) {
    NARU_CHECK(is_json(shadow_error_json(*error, request, 1)));
    return;
  }
  shadow.merge(update, 1, StateSection::Order::always_wins);
  NARU_CHECK(is_json(shadow_updated_json(update, 1, request, 1)));
  NARU_CHECK(is_json(shadow_json(shadow, request, 1)));
}

void try_job(BytesView body) {
  const AwsMessage request{body};
  CommandRow row;
  row.steps.emplace_back();
  row.expires_at = 1;
  if (check_job_request(request) || read_execution_status(request, true, row.steps[0].state)) {
    return;
  }
  row.result = request.member("statusDetails").raw;
  const auto send = send_of(decide(row, {}, CommandPurpose::reported_job));
  NARU_CHECK(is_json(job_execution_json(row, send ? job_document(*send) : "")));
}

Bytes packets_of(BytesView input, std::size_t read_size) {
  HttpsPublisher publisher;
  Bytes packets, responses;
  for (std::size_t at = 0; at < input.size(); at += read_size) {
    publisher.receive(input.substr(at, read_size), packets, responses);
  }
  return packets;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  BytesView input{reinterpret_cast<const char*>(data), size};
  NARU_CHECK(packets_of(input, size) == packets_of(input, 7));
  DeviceState shadow;
  while (!input.empty()) {
    const BytesView line = take_until(input, '\n');
    if (const auto request = parse_aws_request(line)) {
      NARU_CHECK(thing_in_topic(line) == request->thing && !parse_basic_ingest(line));
    }
    NARU_CHECK(line.starts_with(strip_sdk_statistics(line)));
    static_cast<void>(parse_sigv4_claim(line));
    try_shadow(line, shadow);
    try_job(line);
  }
  return 0;
}
