// Checks that parse_exact_json() accepts what the scanner accepts, that writing a document is
// stable, and that a number keeps its digits and its order.

#include <cstddef>
#include <cstdint>

#include <nlohmann/json.hpp>

#include "broker/text/json/exact_json.hpp"
#include "broker/text/json/json_fault.hpp"
#include "broker/text/json/json_members.hpp"
#include "broker/text/json/number_text.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

void check_document(BytesView text) {
  const auto json = parse_exact_json(text, scan_depth_max);
  NARU_CHECK(json || !is_json(text));
  NARU_CHECK(describe_json_fault(text).has_value() != is_json(text));
  std::vector<JsonMember> members;
  NARU_CHECK(scan_members(text, members) == is_json(text));
  if (!json) return;
  const Bytes written = dump_exact_json(*json);
  const auto again = parse_exact_json(written, scan_depth_max);
  NARU_CHECK(again && dump_exact_json(*again) == written && is_same_json(*json, *again));
  if (json->is_object() && !json->empty()) {
    const auto outline = parse_exact_json_except(text, json->begin().key(), scan_depth_max);
    NARU_CHECK(outline && parse_exact_json(dump_exact_json(*outline), scan_depth_max) == again);
  }
  if (kind_of_json(written.front()) != JsonSpan::Kind::number) return;
  NARU_CHECK(text.find(written) != BytesView::npos);
  const auto whole = as_whole_number(*json);
  NARU_CHECK(!whole || compare_number_texts(written, std::to_string(*whole)) == 0);
  const double value = nearest_double(written);
  NARU_CHECK(value == 1.5 || compare_number_texts(written, "1.5") == (value < 1.5 ? -1 : 1));
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  naru::broker::check_document({reinterpret_cast<const char*>(data), size});
  return 0;
}
