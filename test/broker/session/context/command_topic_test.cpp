#include "broker/session/context/command_topic.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::command_topic_test {

TEST_CASE("a topic under $aws/commands is a command only with aws_iot", "[session][command]") {
  constexpr BytesView topic = "$aws/commands/things/car/executions/a/request/json";
  CHECK(is_command("vehicles", true, topic));
  CHECK_FALSE(is_command("vehicles", false, topic));
  CHECK(is_command("vehicles", false, "vehicles/car/commands/a"));
}

}  // namespace naru::broker::command_topic_test
