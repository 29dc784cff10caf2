// test/fuzz/protobuf_fuzz.cpp
//
// Goal: any schema and message give an error or a JSON object within the limit.
// Method: the input is a schema, "@@" and a message. Every import is that schema again. Without
// "@@", the input is a message of a fixed schema.

#include "broker/rules/payload/protobuf_schema.hpp"
#include "broker/rules/payload/state_schema.hpp"
#include "broker/text/json/json_scan.hpp"
#include "broker/text/utf8.hpp"
#include "storage/base/check.hpp"

namespace naru::broker {
namespace {

constexpr BytesView fixed_schema = R"(
  syntax = "proto3";
  import "google/protobuf/struct.proto";
  import "google/protobuf/timestamp.proto";
  import "google/protobuf/wrappers.proto";
  enum Gear { PARK = 0; }
  message Car {
    string vin = 1; google.protobuf.Timestamp at = 2; repeated Car cars = 3;
    map<sint64, Car> by_id = 4; repeated float cells = 5; repeated Gear gears = 6;
    oneof load { bytes frame = 7; Car towed = 8; double mass = 9; }
    google.protobuf.Value extra = 10; google.protobuf.BoolValue locked = 11;
  })";

void check_message(const ProtobufSchema& schema, BytesView payload) {
  constexpr std::size_t limit = 8'192;
  const auto decoded = schema.decode(payload, limit);
  if (!decoded) return;
  NARU_CHECK(decoded->json.size() <= limit && decoded->json.starts_with('{'));
  NARU_CHECK(is_json(decoded->json));
}

void run(BytesView input) {
  static const auto fixed = load_protobuf_schema(fixed_schema, "Car", {}).value();
  const std::size_t end = input.find("@@");
  if (end == BytesView::npos) return check_message(*schema_for_state(fixed), input);
  const BytesView source = input.substr(0, end);
  const auto schema = load_protobuf_schema(source, "", [&](BytesView) { return Bytes{source}; });
  if (schema) return check_message(**schema, input.substr(end + 2));
  NARU_CHECK(!schema.error().text.empty() && broker::is_utf8(schema.error().text));
}

}  // namespace
}  // namespace naru::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  naru::broker::run({reinterpret_cast<const char*>(data), size});
  return 0;
}
