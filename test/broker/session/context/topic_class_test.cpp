// test/broker/session/context/topic_class_test.cpp
//
// Goal: each topic has one meaning, and only with the feature that defines it. Method: a table.

#include "broker/session/context/topic_class.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::topic_class_test {

struct NoDevices final : DeviceCredentials {
  Bytes authority;
  bool is_loaded() const override { return {}; }
  const Bytes& authority_name() const override { return authority; }
  DeviceCredential find(BytesView) const override { return {}; }
  DeviceCredential find_token(BytesView) const override { return {}; }
  std::optional<DeviceCredential> find_certificate(x509_st*) const override { return {}; }
  std::uint64_t names_version() const override { return {}; }
  bool has_name(BytesView) const override { return {}; }
  std::optional<DeviceCredential> find_device(BytesView) const override { return {}; }
};

struct Case {
  BytesView topic;
  TopicKind kind;
  BytesView name{};
  bool needs_feature = false;
};

TEST_CASE("a topic has one class", "[session]") {
  using enum TopicKind;
  const std::vector<Case> cases{
      {"vehicles/car/telemetry", ordinary},
      {"fleets/car/commands/7", ordinary},
      {"fleet/car/commands", ordinary},
      {"fleet/car/commands/7", forbidden},
      {"fleet/car/commands//reply", forbidden},
      {"fleet/car/commands/7/8/reply", forbidden},
      {"fleet/van/commands/7/reply", forbidden},
      {"fleet/car/commands/7/reply", command_reply, "7"},
      {"$SYS/broker/uptime", forbidden},
      {"$SYS/broker/connection/car/state", ordinary},
      {"$SYS/broker/connection/van/state", forbidden},
      {"$events/presence/car", forbidden},
      {"$state/car/update", device_request, "car"},
      {"$state/car/delta", forbidden},
      {"$state/van/get", forbidden},
      {"$aws/things/van/shadow/get", device_request, "van", true},
      {"$aws/things/car/shadow/get/accepted", forbidden, {}, true},
      {"$aws/rules/trips/a/b", rule_input, "trips", true},
      {"application/a/device/0123456789abcdef/event/up", device_event, "0123456789abcdef", true},
      {"$provision/certificate", provisioning, {}, true},
      {"$aws/certificates/create/json", provisioning, {}, true},
  };
  ShardSettings plain;
  plain.command_prefix = "fleet";
  ShardSettings full = plain;
  full.fleet.aws_iot = full.fleet.chirpstack = true;
  full.fleet.credentials = std::make_shared<NoDevices>();
  for (const Case& each : cases) {
    CAPTURE(each.topic);
    const TopicClass found = classify_topic(full, each.topic, "car");
    CHECK(found.kind == each.kind);
    CHECK(found.name == each.name);
    CHECK(found.is_always_stored() == !each.name.empty());
    CHECK(classify_topic(plain, each.topic, "car").kind ==
          (each.needs_feature ? ordinary : each.kind));
  }
  CHECK(classify_topic(plain, "$SYS/broker/connection/van/state", "car", true).kind == ordinary);
}

}  // namespace naru::broker::topic_class_test
