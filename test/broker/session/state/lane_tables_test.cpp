// test/broker/session/state/lane_tables_test.cpp
//
// Goal: device rows and records have tables of their own, and keep their stored form.
// Method: rows are loaded into a lane as recovery loads them.

#include <catch2/catch.hpp>

#include "broker/session/state/lane_state.hpp"

namespace naru::broker::lane_tables_test {

using namespace std::string_view_literals;

TEST_CASE("a device is listed once, and only while it has a row", "[session]") {
  LaneState lane;
  const auto names = {"\0svan"sv, "\0pvan"sv, "\0ncar\0doors"sv, "\0ncar2\0seats"sv,
                      "\0gcar\0stop"sv};
  for (const BytesView name : names) lane.load_consumer("$devices", name, "row");
  const DeviceTable& table = lane.devices();
  CHECK(lane.consumers().empty());
  CHECK(table.devices().size() == 3);
  CHECK(table.count(DeviceRowKind::state) == 1);
  CHECK(table.names_under(DeviceRowKind::shadow, "car") == std::vector{"doors"sv});
  CHECK(lane.copy()->digest() == lane.digest());
  for (int repeat = 0; repeat < 2; ++repeat) {
    for (const BytesView name : names) lane.load_consumer("$devices", name, {});
  }
  CHECK(table.devices().empty());
  CHECK(table.count(DeviceRowKind::state) == 0);
}

TEST_CASE("a client shares the slot of its device", "[session]") {
  LaneState lane;
  lane.load_consumer("$devices", "\0svan"sv, "row");
  for (const char* const id : {"van", "app"}) lane.load_client(id, {});
  CHECK(lane.devices().devices().size() == 2);
  const auto copy = lane.copy();
  CHECK(copy->digest() == lane.digest());
  CHECK(copy->client_count() == 2);
  lane.load_consumer("$devices", "\0svan"sv, {});
  CHECK(lane.find_client("van") != nullptr);
  for (const char* const id : {"van", "app"}) copy->devices().erase_client(id);
  CHECK(copy->client_count() == 0);
  CHECK(copy->devices().devices().size() == 1);
  CHECK(*copy->devices().find({DeviceRowKind::state, "van"}) == "row");
}

TEST_CASE("the record table indexes the changes of the broker's own records", "[session]") {
  LaneState lane;
  const auto change = [&](const storage::RecordRow& row) {
    for (const auto& body : {storage::record_row_body(row),
                             storage::record_totals_body(lane.records().newest() + 1, 0)})
      lane.load_consumer(body.stream, body.consumer, body.cursor);
  };
  change({"$token/a", 1, "first"});
  change({"$token/b", 2, "second"});
  change({"note/c", 3, "third"});
  change({"$token/a", 4, "fourth"});
  change({"$token/b"});
  const RecordTable& table = lane.records();
  CHECK(lane.consumers().empty());
  CHECK(table.find("$token/a")->value == "fourth");
  CHECK(table.own_records() == RecordTable::NamesByVersion{{4, "$token/a"}});
  CHECK(table.own_deletions() == RecordTable::NamesByVersion{{5, "$token/b"}});
}

}  // namespace naru::broker::lane_tables_test
