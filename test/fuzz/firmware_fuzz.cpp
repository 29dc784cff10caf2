// test/fuzz/firmware_fuzz.cpp
//
// Goal: the parsers of firmware and rollouts accept only what their users rely on.
// Method: each of them reads the whole input.

#include <cstddef>
#include <cstdint>

#include "broker/firmware/byte_range.hpp"
#include "broker/fleet/firmware/firmware_messages.hpp"
#include "broker/fleet/rollout/rollout.hpp"
#include "broker/net/aws/aws_documents.hpp"
#include "storage/base/check.hpp"
#include "storage/tables/schema.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace naru::broker;
  const naru::BytesView text{reinterpret_cast<const char*>(data), size};
  if (const auto image = parse_firmware_payload(text))
    NARU_CHECK(parse_firmware_payload(firmware_payload(*image)) == image);
  if (const auto request = parse_firmware_request(text)) NARU_CHECK(!request->id.empty());
  if (const auto found = find_job_placeholder(text, 0)) {
    const naru::BytesView placeholder = text.substr(found->at, found->size);
    NARU_CHECK(placeholder.ends_with(found->image.version + '}'));
    NARU_CHECK(placeholder.find('"') == naru::BytesView::npos);
  }
  if (const auto range = parse_byte_range(text, 1000))
    NARU_CHECK(range->first <= range->end && range->end <= 1000);
  if (const auto stage = parse_stage_size(text)) {
    RolloutPlan plan;
    plan.sizes = {*stage};
    NARU_CHECK(Rollout::begin(plan, 1000).stages.back().end == 1000);
  }
  Rollout stored;
  if (naru::storage::decode_row(text, stored) && stored.is_valid())
    NARU_CHECK(stored.explain(size % 2 == 0, size).size() <= size + 200);
  NARU_CHECK(parse_upload_id(text).size() <= 4 * size);
  return 0;
}
