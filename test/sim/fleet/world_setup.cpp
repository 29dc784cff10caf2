// test/sim/fleet/world_setup.cpp
//
// What a seed makes of a World before its first step: servers with the packaged rules, and cars.
#include "cluster/lanes/replica_plan.hpp"
#include "storage/base/crc32c.hpp"
#include "test/sim/fleet/world.hpp"

namespace naru::test {

World::World(SimOptions options) : options_(std::move(options)), rng_(options_.seed) {
  const bool is_cluster = chooses("cluster", 0.15);
  const std::uint64_t days = options_.days != 0 ? options_.days : 7 + rng_.below(22);
  length_ = Millis{days * day_ms};
  // A cluster's steps cost ten times as much, so its short runs have fewer events.
  const WallMillis slowness = is_cluster && options_.days == 0 ? 4 : 1;
  const bool is_lively = options_.days != 0 && chooses("lively", 0.5);
  habits_.parked_interval = is_lively ? hour_ms / 2 : (3 + rng_.below(10)) * hour_ms * slowness;
  habits_.parking_max = (is_lively ? 1 : 4) * day_ms * slowness;
  habits_.garage = chooses("garages", 0.6) ? 0.4 : 0;
  if (chooses("bad-network", 0.6)) wire_quality_ = {Millis{rng_.chance(0.3) ? 200 : 20}, 0.02};
  if (!chooses("untimed-cars", 0.25)) chooses("time-null", 0.1);
  add_servers();
  for (std::uint64_t cars = 3 + rng_.below(3); cars != 0; --cars) add_car();
  parts_ = make_parts(*this);
}

Rng World::rng_for(std::string_view name) const { return Rng{options_.seed << 32 ^ crc32c(name)}; }

bool World::chooses(const std::string& name, double chance) {
  const bool is_chosen = !options_.without.contains(name) &&
                         (options_.with.contains(name) || rng_for("has " + name).chance(chance));
  if (is_chosen) chosen_.insert(name);
  return is_chosen;
}

void World::add_servers() {
  const broker::MemberNumber count = has("cluster") ? 3 : 1;
  std::vector<cluster::NodeAt> first(count);
  for (broker::MemberNumber number = 1; number <= count; ++number) {
    Server& server = add_edge("node" + std::to_string(number));
    server.is_edge = false;
    configure(server);
    servers_.push_back(&server);
    first[number - 1u].node = SimNode::id_of(number);
    first[number - 1u].address.port = number;
  }
  if (count == 1) return;
  cluster::ClusterId id;
  id.bytes[0] = 1;
  cluster::Directory directory = cluster::create_directory(id, "sim", first);
  directory.format_version = format_version_max;
  cluster::begin_replication(directory, true);
  const std::uint32_t beat_ms = rng_.chance(0.5) ? 20 : 0;
  for (broker::MemberNumber number = 1; number <= count; ++number) {
    Server& server = server_of(number);
    server.machine.tail_bytes = 0;
    server.file.directory = directory;
    server.options.file = &server.file;
    server.options.member = number;
    server.options.settings.beat_ms = beat_ms;
    server.options.replication.settle_time = Seconds{2};
    if (rng_.chance(0.3)) server.options.replication.log_bytes = 20'000;  // Forces snapshots.
  }
  network_ =
      std::make_unique<PeerNetwork>(count, chooses("partitions", 0.5) ? 0.001 : 0, rng_.fork());
}

// The streams and rules of the packaged configuration, with an API listener.
void World::configure(Server& server) {
  for (const char* const name : {"telemetry", "presence", "commands"})
    server.streams.push_back({name, Millis{2 * day_ms}, 0, 100'000, true, false, {}});
  server.streams.push_back(
      {Bytes{broker::dead_letter_stream}, Millis{2 * day_ms}, 0, 100'000, true, false, {}});
  server.options.settings.fleet.presence_stream = "presence";
  server.options.settings.fleet.command_stream = "commands";
  broker::RuleText rule;
  rule.name = rule.stream = telemetry_stream;
  rule.from = {"vehicles/+/telemetry"};
  rule.key = "${topic[1]}";
  server.options.rules.push_back(broker::make_rule(rule).value());
  rule.name = "last-state";
  rule.stream = broker::state_stream;
  if (has("time-null")) rule.time = "null";
  server.options.rules.push_back(broker::make_rule(rule).value());
}

Server& World::add_edge(const std::string& name) {
  Rng rng = rng_for(name);
  Server& server = *machines_.emplace_back(std::make_unique<Server>(*this, name, rng.fork()));
  server.is_edge = true;
  server.sync_time = rng.chance(0.2) ? Millis{50} : Millis{3};
  server.options.shards = static_cast<std::uint16_t>(1 + rng.below(2));
  server.options.machine = &server.machine;
  server.machine.tail_bytes = rng.chance(0.5) ? 4'000 : 100'000;  // A small value makes packs.
  server.options.settings.planted = options_.planted;
  server.options.settings.fleet.devices_per_lane = 100;
  server.options.settings.fleet.device_retention = 90 * day_ms;
  return server;
}

MqttClient& World::add_client(MqttClient::Options options) {
  const Rng rng = rng_for("client " + options.id);
  return *clients_.emplace_back(std::make_unique<MqttClient>(*this, std::move(options), rng));
}

Car& World::add_car() {
  const Bytes id = "car" + std::to_string(cars_.size() + 1);
  Rng rng = rng_for(id);
  MqttClient& client =
      add_client({.id = id,
                  .version = rng.chance(0.5) ? mqtt::Version::v5 : mqtt::Version::v3_1_1,
                  .is_persistent = rng.chance(0.7),
                  .window = rng.chance(0.3) ? 1u : 10u,
                  .wire = wire_quality_});
  return *cars_.emplace_back(std::make_unique<Car>(*this, id, client, habits_, rng.fork()));
}

}  // namespace naru::test
