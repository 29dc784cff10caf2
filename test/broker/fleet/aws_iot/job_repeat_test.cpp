// test/broker/fleet/aws_iot/job_repeat_test.cpp
//
// A device's repeated report on a job is acknowledged only if the first one is stored.

#include "broker/fleet/lane/lane_fleet.hpp"
#include "test/broker/session/leader/command_dialogue.hpp"

namespace naru::broker::job_repeat_test {

TEST_CASE("a repeated job result fails with the write of the first", "[session][aws_iot]") {
  const BytesView topic = GENERATE("$aws/things/car1/jobs/c1/update",
                                   "$aws/commands/things/car1/executions/c1/response/json");
  const bool is_disk_full = GENERATE(false, true);
  command_dialogue::Bench bench;
  ShardSettings settings = bench.core.settings();
  settings.fleet.aws_iot = true;
  settings.fleet.devices_per_lane = 10;
  bench.core.reload(settings);
  bench.connect(command_dialogue::for_ever);
  bench.submit("c1");
  bench.commit();

  Bytes packets;
  mqtt::PublishHead head;
  head.qos = mqtt::Qos::at_least_once;
  for (head.packet_id = 1; head.packet_id <= 2; ++head.packet_id)
    mqtt::encode_publish(packets, mqtt::Version::v5, head, topic, {}, R"({"status":"SUCCEEDED"})");
  bench.hear(packets);
  bench.commit_once(is_disk_full ? std::optional{Errc::no_space} : std::nullopt);

  const auto answers = bench.said(mqtt::PacketType::puback);
  REQUIRE(answers.size() == 2);
  for (const auto& [packet_id, reason] : answers) CHECK(mqtt::is_failure(reason) == is_disk_full);
  CHECK((bench.state("c1") == CommandState::succeeded) == !is_disk_full);
}

}  // namespace naru::broker::job_repeat_test
