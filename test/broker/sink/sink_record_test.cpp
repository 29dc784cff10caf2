// test/broker/sink/sink_record_test.cpp
//
// Goal: what a sink's target gets says whose record it is and which topic it is for, or why there
// is none. Method: a stored row in, records out.

#include "broker/sink/sink_record.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::sink_record_test {

using Catch::Contains;

namespace {

storage::StreamRow row_with(BytesView payload) {
  storage::MessageView view;
  view.topic = "report/x";
  view.sender = "car-7";
  view.payload = payload;
  view.stamp.received_at = 77;
  storage::StreamRow row;
  row.key = "D-1";
  row.sequence = 9;
  row.message = storage::Message::encoded_of(storage::Message::make(view));
  return row;
}

}  // namespace

TEST_CASE("A sink's topic is made of the record", "[sink]") {
  const SinkRecords records{KeyTemplate::parse("message-${type}").value()};
  const auto made = records.of(row_with(R"({"type":"log"})"));
  REQUIRE(made.size() == 1);
  CHECK(made[0].topic == "message-log");
  CHECK(made[0].key == "D-1");
  CHECK(made[0].sequence == 9);
  CHECK(made[0].message->view().sender == "car-7");
  const SinkParcel parcel = parcel_of(made);
  CHECK(parcel.parts == 1);
  CHECK(parcel.received_at == 77);
  CHECK(parcel.bytes > 20);
}

TEST_CASE("A record without its topic says what is missing", "[sink]") {
  const SinkRecords records{KeyTemplate::parse("message-${type}").value()};
  CHECK(records.of(row_with("{}"))[0].fault == "no topic: key_missing, type");
  CHECK(records.of(row_with("text"))[0].fault.find("not_json") != Bytes::npos);
  CHECK(SinkRecords{std::nullopt}.of(row_with("text"))[0].fault.empty());
}

TEST_CASE("A record has the headers whose fields it has", "[sink]") {
  std::vector<SinkHeader> headers;
  TextFault fault;
  for (const char* const line : {"vehicle ${no}", "way  ${topic[0]}/${no}", "other ${missing}"}) {
    headers.push_back(SinkHeader::parse(line, fault).value());
  }
  const auto made = SinkRecords{std::nullopt, headers}.of(row_with(R"({"no":7})"));
  REQUIRE(made.size() == 1);
  using Headers = std::vector<std::pair<Bytes, Bytes>>;
  CHECK(made[0].headers == Headers{{"vehicle", "7"}, {"way", "report/7"}});
  const auto none = SinkRecords{std::nullopt, headers}.of(row_with("text"));
  CHECK(none[0].headers.empty());
  CHECK(parcel_of(made).bytes == parcel_of(none).bytes + 7 + 1 + 3 + 8 + 4);  // Its payload, too.
}

TEST_CASE("What is wrong with a header is said", "[sink]") {
  const auto fault_in = [](const char* line) {
    TextFault fault;
    CHECK_FALSE(SinkHeader::parse(line, fault).has_value());
    return std::to_string(fault.at) + " " + fault.text;
  };
  CHECK_THAT(fault_in("vehicle"), Contains("0 expected a name and a value"));
  CHECK_THAT(fault_in("vehicle "), Contains("0 expected a name and a value"));
  CHECK_THAT(fault_in("topic x"), Contains("0 every record already has"));
  CHECK_THAT(fault_in("vehicle x${"), Contains("9 this '${' has no '}'"));
}

TEST_CASE("A message of a later release is passed over", "[sink]") {
  storage::StreamRow row = row_with("{}");
  row.message = std::make_shared<const Bytes>("\xff");
  CHECK(SinkRecords{std::nullopt}.of(row).empty());
  CHECK(parcel_of({}).parts == 0);
}

}  // namespace naru::broker::sink_record_test
