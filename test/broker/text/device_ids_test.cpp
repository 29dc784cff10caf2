// test/broker/text/device_ids_test.cpp
//
// Goal: neither a title nor a row is taken for the header of a list of devices, even if it has a
// name of the column of ids. Method: tables of texts.
#include "broker/text/device_ids.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::device_ids_test {
namespace {

const std::vector<Bytes> vans{"van-a", "van-b"};

std::vector<Bytes> devices_of(const DeviceSheet& sheet) {
  std::vector<Bytes> devices;
  devices.reserve(sheet.rows.size());
  for (const DeviceSheet::Row& row : sheet.rows) devices.push_back(row.device);
  return devices;
}

}  // namespace

TEST_CASE("Titles above a list of devices are skipped", "[text]") {
  const Bytes title =
      GENERATE(as<Bytes>{}, "", "Vans\n", "Devices\n", "Devices\n\n", "Devices,2\n\n",
               "Devices, by city\n\n", "Devices, by city, week 9, draft\n,,\n",
               "Vans\nPrinted,2026-03-01\n\n", "Device,2\nCities,2\n\n");
  const Bytes table = GENERATE(as<Bytes>{}, "city,device\nUlm,van-a\nGraz,van-b\n",
                               "id,city\nvan-a,Ulm\nvan-b,Graz\n",
                               "city,seats,Client ID\nUlm,2,van-a\nGraz,9,van-b\n");
  CAPTURE(title, table);
  const auto sheet = parse_device_sheet(title + table);
  REQUIRE(sheet.has_value());
  CHECK(devices_of(*sheet) == vans);
  CHECK(sheet->header_line == static_cast<std::size_t>(std::ranges::count(title, '\n')) + 1);
  CHECK(parse_device_ids(title + table).value() == vans);
}

TEST_CASE("A value that is also a column name leaves the header where it is", "[text]") {
  const auto* const text =
      GENERATE("device,country\nvan-a,ID\nvan-b,MY\n", "device,country\nvan-a,MY\n\nvan-b,ID\n",
               "device, country\n\nvan-a, MY\nvan-b, ID\n",
               "id,kind\nvan-a,device\nvan-b,gateway\n", "device,2026\n\nvan-a,5\nvan-b,7\n");
  CAPTURE(text);
  CHECK(devices_of(parse_device_sheet(text).value()) == vans);
  CHECK(parse_device_ids(text).value() == vans);
}

TEST_CASE("A list of devices whose header is in doubt is refused", "[text]") {
  const auto* const text = GENERATE(
      "van,country\nvan-a,ID\nvan-b,MY\n", "Vans\nvan,country\nvan-a,ID\nvan-b,MY\n",
      "van,country\n\nvan-a,ID\nvan-b,MY\n", "van,country\nvan-a,MY\n\nvan-b,ID\nvan-c,SG\n",
      "van-a,MY\nvan-b,ID\nvan-c,SG\n", "Devices,2\n\nvan,city\nvan-a,Ulm\n",
      "Devices,2\ncity,device\nUlm,van-a\n", "Devices;Austria\n\ncity;device\nGraz;van-a\n");
  CAPTURE(text);
  CHECK_THAT(parse_device_sheet(text).error().text, Catch::Contains("is not a valid header"));
  CHECK_THAT(parse_device_ids(text).error().text, Catch::Contains("has several columns"));
}

TEST_CASE("A list with one column needs no header", "[text]") {
  const auto* const text =
      GENERATE("van-a\nvan-b", "van-a;\nvan-b;\n;\n", ",van-a,\n,van-b,\n", "Device\nvan-a\nvan-b",
               "sep=;\nvan-a\n\nvan-b", "Vans, by city\n\nthingName\nvan-a\nvan-b\n",
               "Devices\n\ndevice\nvan-a\nvan-b\n");
  CAPTURE(text);
  CHECK(parse_device_ids(text).value() == vans);
  CHECK(parse_device_ids("van-a\nid\nvan-b\n")->size() == 3);
}

}  // namespace naru::broker::device_ids_test
