// test/broker/api/commands/fleet_formats_test.cpp
//
// Goal: what this release stores of devices, campaigns, tokens and definitions stays readable.
// Method: one sample of each, against the frozen bytes in fleet_golden.txt.

#include <catch2/catch.hpp>

#include "broker/fleet/device/presence_row.hpp"
#include "broker/fleet/device/state_condition.hpp"
#include "broker/fleet/mapping/mapped_row.hpp"
#include "broker/rules/report_head.hpp"
#include "broker/services/campaigns/campaign.hpp"
#include "broker/services/tokens/api_token.hpp"
#include "storage/tables/definitions_row.hpp"
#include "storage/tables/schema.hpp"
#include "test/support/golden.hpp"

namespace naru::broker::fleet_formats_test {

template <class Row>
void freeze(test::Golden& golden, const char* name, const Row& row) {
  const Bytes bytes = storage::encode_row(row);
  golden.compare(name, bytes);
  Row read;
  REQUIRE(storage::decode_row(bytes, read));
  CHECK(storage::encode_row(read) == bytes);
}

TEST_CASE("The stored formats of the fleet's API are frozen", "[api]") {
  test::Golden golden{"test/broker/api/commands/fleet_golden.txt"};
  freeze(golden, "presence", PresenceRow{false, 1, 2, 3, 4, 0x8d, 5, 60, "10.0.0.1:9", "car"});
  freeze(golden, "guard", CommandGuard{"speed = 0", 10});
  freeze(golden, "timed guard", TimedGuard{{"speed = 0", 10, true, 120}});
  freeze(golden, "report head",
         ReportHead{ReportHead::Kind::batch, {9, TimeSource::device_clock, true}});
  freeze(golden, "unfit values", UnfitValues{{"a"}, 9});
  freeze(golden, "sender", CommandSender{"token:t", "ab", true, 7, 9});
  freeze(golden, "mqtt sender", MqttSender{"u", "c", "i", "r", "d", true});
  freeze(golden, "mapped", MappedRow{"m"});

  DeviceState state{7, 8, {1, 2, 3}, {4, 5, 6}, {}, {}};
  state.merge(
      parse_state_update(R"({"reported":{"a":{"b":1.0},"c":null},"desired":{"d":[1]}})").value(), 9,
      StateSection::Order::wins_ties);
  freeze(golden, "state", state);

  CampaignRow campaign{Campaign::Stage::aborted,
                       {R"({"name":"x"})", "c*", "a = 1", 1, 2, 3, 4},
                       "digest",
                       5,
                       6,
                       7,
                       8,
                       9};
  campaign.counts[1] = 10;
  freeze(golden, "campaign", campaign);
  freeze(golden, "definitions", storage::DefinitionsRow{true, {{"$rule/r", R"({"to":"s"})"}}});

  const Bytes token = encode_token_record({"t", Role::operate, "c*", 1, 2, Bytes(32, 'x')});
  golden.compare("token", token);
  CHECK(decode_token_record("t", token).value().role == Role::operate);
  CHECK(golden.left_over().empty());
}

}  // namespace naru::broker::fleet_formats_test
