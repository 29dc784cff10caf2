// test/broker/services/firmware/copy_plan_test.cpp
#include "broker/services/firmware/copy_plan.hpp"

#include <catch2/catch.hpp>

#include "broker/services/firmware/firmware_key.hpp"

namespace naru::broker::copy_plan_test {

TEST_CASE("firmware copies: a file goes only when its version is deleted or has replaced it") {
  FirmwareFile listed;
  listed.name = "gateway";
  listed.version = "2.0";
  listed.size = 10;
  listed.key = new_firmware_key(listed);
  const Bytes earlier = new_firmware_key(listed);
  CopyFacts facts;
  facts.own[earlier] = listed.size;
  CHECK(obsolete_keys(facts).empty());

  facts.catalogue = {listed};
  CHECK(obsolete_keys(facts).empty());
  facts.own[listed.key] = listed.size;
  CHECK(obsolete_keys(facts) == std::vector{earlier});

  facts.catalogue.front().key.clear();
  CHECK(obsolete_keys(facts).size() == 2);
}

}  // namespace naru::broker::copy_plan_test
