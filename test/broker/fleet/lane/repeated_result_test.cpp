// test/broker/fleet/lane/repeated_result_test.cpp
//
// A device's repeated result is acknowledged only if the first one is stored, in each protocol.

#include "broker/fleet/lane/lane_fleet.hpp"
#include "broker/fleet/mapping/mapping.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::repeated_result_test {
namespace {

// The device publishes the result of the command c1 twice, before the first write has ended.
void check_repeat(command_dialogue::Bench& bench, BytesView topic, BytesView result) {
  const bool is_disk_full = GENERATE(false, true);
  Bytes packets;
  mqtt::PublishHead head;
  head.qos = mqtt::Qos::at_least_once;
  for (head.packet_id = 1; head.packet_id <= 2; ++head.packet_id)
    mqtt::encode_publish(packets, mqtt::Version::v5, head, topic, {}, result);
  bench.hear(packets);
  bench.commit_once(is_disk_full ? std::optional{Errc::no_space} : std::nullopt);

  const auto answers = bench.said(mqtt::PacketType::puback);
  REQUIRE(answers.size() == 2);
  for (const auto& [packet_id, reason] : answers) CHECK(mqtt::is_failure(reason) == is_disk_full);
  CHECK((bench.state("c1") == CommandState::succeeded) == !is_disk_full);
}

}  // namespace

TEST_CASE("a repeated job result fails with the write of the first", "[session][aws_iot]") {
  const BytesView topic = GENERATE("$aws/things/car1/jobs/c1/update",
                                   "$aws/commands/things/car1/executions/c1/response/json");
  command_dialogue::Bench bench;
  ShardSettings settings = bench.core.settings();
  settings.fleet.aws_iot = true;
  settings.fleet.devices_per_lane = 10;
  bench.core.reload(settings);
  bench.connect(command_dialogue::for_ever);
  bench.submit("c1");
  bench.commit();
  check_repeat(bench, topic, R"({"status":"SUCCEEDED"})");
}

TEST_CASE("a repeated mapped result fails with the write of the first", "[session][mapping]") {
  const MappingText text{.name = "cars",
                         .match = {"car*"},
                         .commands = {},
                         .topic = "cmnd/${device}",
                         .payload = "${command.name}",
                         .result = "stat/${device}",
                         .succeeded_when = "result.done = true"};
  const auto mappings =
      std::make_shared<const MappingSet>(std::vector{Mapping::compile(text).value()});
  command_dialogue::Bench bench;
  ShardSettings settings = bench.core.settings();
  settings.fleet.mappings = mappings;
  settings.fleet.result_topics =
      std::make_shared<const std::vector<ResultTopic>>(mappings->result_topics());
  bench.core.reload(settings);
  bench.connect(0);
  bench.hear(command_dialogue::subscribe_packet("cmnd/car1"));
  bench.submit("c1");
  bench.commit();
  REQUIRE(bench.state("c1") == CommandState::sent);
  check_repeat(bench, "stat/car1", R"({"done":true})");
}

}  // namespace naru::broker::repeated_result_test
