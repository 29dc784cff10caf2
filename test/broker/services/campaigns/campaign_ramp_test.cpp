// test/broker/services/campaigns/campaign_ramp_test.cpp
//
// The number of devices that a campaign with an abort threshold may reach next.

#include "broker/services/campaigns/campaign_ramp.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::campaign_ramp_test {

TEST_CASE("A campaign's ramp limits the commands without a result", "[campaign]") {
  CampaignRow campaign;
  CampaignRamp ramp;
  const Instant start{};
  const std::vector<bool> online(100, true);
  const auto count = [&](CommandState state, std::uint64_t number, Duration after = {}) {
    campaign.counts[static_cast<std::size_t>(state)] = number;
    ramp.take_counts(campaign, start + after);
  };
  CHECK_FALSE(ramp.can_admit());
  count(CommandState::queued, 0);

  SECTION("the first batch has min_results devices") {
    campaign.plan.abort_min_results = 30;
    count(CommandState::queued, 0);
    CHECK(ramp.admit(online, start) == 30);
  }
  SECTION("a success admits two devices, and a failure one") {
    CHECK(ramp.admit(online, start) == 10);
    count(CommandState::succeeded, 3);
    CHECK(ramp.admit(online, start) == 6);
    count(CommandState::failed, 1);
    CHECK(ramp.admit(online, start) == 1);
  }
  SECTION("offline devices do not count") {
    CHECK(ramp.admit(std::vector<bool>(10, true), start) == 10);
    REQUIRE(ramp.can_admit());
    CHECK(ramp.admit({false, false, true, false}, start) == 2);
    CHECK_FALSE(ramp.can_admit());
  }
  SECTION("only unacknowledged commands are forgotten") {
    CHECK(ramp.admit(online, start) == 10);
    count(CommandState::running, 4, Seconds{4});
    CHECK_FALSE(ramp.can_admit());
    count(CommandState::running, 4, Seconds{5});
    CHECK(ramp.admit(online, start + Seconds{5}) == 6);
  }
  SECTION("a new leader starts from the counts") {
    count(CommandState::succeeded, 40);
    count(CommandState::delivered, 45);
    CHECK(ramp.admit(online, start) == 5);
  }
}

}  // namespace naru::broker::campaign_ramp_test
