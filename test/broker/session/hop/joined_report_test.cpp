// test/broker/session/hop/joined_report_test.cpp
//
// A report joins only the record of its own message and key, and arrives as it was.
#include "broker/session/hop/joined_report.hpp"

#include <algorithm>
#include <catch2/catch.hpp>

#include "broker/session/hop/state_request.hpp"

namespace naru::broker::joined_report_test {
namespace {

hop::StreamAppend append_to(BytesView stream, BytesView key, const storage::MessageRef& message) {
  return {7, Bytes{stream}, Bytes{key}, 0, "rule of " + Bytes{stream}, message, Repeat::none, {}};
}

}  // namespace

TEST_CASE("A report travels with its record", "[hop]") {
  const auto message = storage::Message::make({});
  std::vector appends{append_to("telemetry", "car", message),
                      append_to(state_stream, "car", message)};
  Bytes expected, sent, taken;
  encode_fields(appends.back(), expected);
  SECTION("the record comes first") {}
  SECTION("the report comes first, as with the packaged rules") { std::ranges::reverse(appends); }
  SECTION("each rule has decoded the payload") { appends[1].message = storage::Message::make({}); }
  join_reports(appends);
  REQUIRE(appends.size() == 1);
  encode_fields(appends.front(), sent);
  hop::StreamAppend record;
  REQUIRE(decode_fields(sent, record));
  encode_fields(take_report(record), taken);
  CHECK(taken == expected);
  CHECK(record.stream == "telemetry");
  CHECK(record.report_note.empty());
}

TEST_CASE("Other appends stay apart", "[hop]") {
  const auto message = storage::Message::make({});
  hop::StreamAppend record = append_to("telemetry", "car", message);
  hop::StreamAppend report = append_to(state_stream, "car", message);
  SECTION("another key") { report.key = "van"; }
  SECTION("a selection") {
    storage::MessageView selected;
    selected.payload = "{}";
    report.message = storage::Message::make(selected);
  }
  SECTION("a request") { report.note_text.clear(); }
  SECTION("two reports") { record.stream = state_stream; }
  SECTION("a dead letter") { record.note = static_cast<std::uint8_t>(StreamNote::wrong_type); }
  std::vector appends{record, report};
  join_reports(appends);
  CHECK(appends.size() == 2);
}

}  // namespace naru::broker::joined_report_test
