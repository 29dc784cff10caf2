// test/broker/services/campaigns/campaign_progress_test.cpp
//
// A cancellation covers every command that a batch can have sent before its record was stored.

#include "broker/services/campaigns/campaign_progress.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::campaign_progress_test {

TEST_CASE("A cancelled campaign is withdrawn one batch beyond its record", "[campaign]") {
  Campaign campaign;
  campaign.stage = Campaign::Stage::cancelled;
  campaign.devices = 10'000;
  campaign.sent = 4'000;
  campaign.withdrawn = 4'500;
  CHECK_FALSE(is_withdrawn(campaign));

  SECTION("a large batch") {
    campaign.withdrawn = 6'000;
    CHECK(is_withdrawn(campaign));
  }
  SECTION("a release with batches of 500 has ended it") {
    campaign.ended_at = 1;
    CHECK(is_withdrawn(campaign));
  }
}

}  // namespace naru::broker::campaign_progress_test
