// test/broker/bridge/command_relay_test.cpp
#include "broker/bridge/command_relay.hpp"

#include "broker/mqtt/gateway_protocol.hpp"
#include "test/broker/bridge/bridge_stage.hpp"

namespace naru::broker::command_relay_test {

TEST_CASE("Only a prompt answer to the latest request is handed over", "[bridge]") {
  const BridgeSettings settings = settings_with({"v/+/commands/+ in 1"});
  Bytes output, grant;
  CommandRelay relay{settings, output};
  mqtt::append_user_property(grant, mqtt::commands_property, "v");
  mqtt::append_user_property(grant, mqtt::id_property, "car");
  relay.on_connack({.user_properties = mqtt::UserProperties{grant}});
  Instant now{Seconds{1'000}};
  relay.begin(now, now);
  const auto receive = [&](BytesView tag) {
    Bytes properties;
    if (!tag.empty()) mqtt::append_user_property(properties, mqtt::request_property, tag);
    REQUIRE(relay.take(
        {.expiry = 60, .topic = "v/car/commands/c", .payload = "{}", .properties = properties},
        now));
    return relay.take_handovers();
  };
  CHECK(receive("").empty());
  relay.on_survey({{}, {"car"}}, now);
  now = now + Seconds{6};
  CHECK(receive("1").empty());
  relay.on_survey({{}, {"car"}}, now);
  now = now + Seconds{2};
  CHECK(receive("1").empty());
  const std::vector<CommandHandover> handed = receive("2");
  REQUIRE(handed.size() == 1);
  CHECK(handed[0].message.expiry == 58u);

  relay.end();
  output.clear();
  relay.on_handed("car", "c", true, now);
  CHECK(output.empty());
  relay.begin(now, now + Seconds{3'600});
  CHECK(output.find("$gateway/car/delivered") < output.find("$gateway/car/attach"));
}

}  // namespace naru::broker::command_relay_test
