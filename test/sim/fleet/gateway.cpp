// test/sim/fleet/gateway.cpp
//
// The feature `gateway`: some cars share the connection of a hub, as gateways.md describes it. A
// car in a garage is out of the hub's reach. GatewayFirmware passes on their commands.
#include "test/sim/fleet/parts.hpp"

namespace naru::test {
namespace {

class GatewayHub final : public Part {
 public:
  GatewayHub(World& world, const std::vector<Car*>& cars)
      : world_(world), client_(world.add_client(client_options(world))) {
    std::string acl = "user " + client_.options.user + '\n';
    for (Car* const car : cars) {
      world.trace(car->id, " is behind the gateway");
      acl += "topic write $gateway/" + car->id + "/#\n";
      car->client->set_network(false);
      car->client = &client_;
      devices_.push_back({car});
    }
    for (Server* const server : world.servers()) server->options.acl += acl;
    client_.on_connected.emplace_back([this](bool /*has_session*/) {
      for (Device& device : devices_) device.is_attached = false;
    });
    client_.on_message.emplace_back([this](const mqtt::Publish& message) {
      for (Device& device : devices_) {
        if (message.topic == topic_of(device, "detached")) device.is_attached = false;
      }
    });
  }

  // A request that waits in the client can be from before a reconnect, so none follows it at once.
  void step() override {
    for (Device& device : devices_) {
      if (!client_.is_connected() || !needs_request(device)) continue;
      device.is_attached = !device.is_attached;
      device.has_request = true;
      world_.trace("the gateway ", device.is_attached ? "attaches " : "detaches ", device.car->id);
      const auto on_answer = [this, &device](bool is_accepted) {
        device.has_request = false;
        if (!is_accepted) world_.fail("the gateway may not act for " + device.car->id);
      };
      client_.publish({.topic = topic_of(device, device.is_attached ? "attach" : "detach"),
                       .payload = {},
                       .on_answer = on_answer});
    }
  }

  bool is_busy() const override {
    return client_.is_connected() && std::ranges::any_of(devices_, needs_request);
  }

 private:
  struct Device {
    const Car* car = nullptr;
    bool is_attached = false;  // By the last request on this connection.
    bool has_request = false;  // That request has no PUBACK yet.
  };

  static MqttClient::Options client_options(const World& world) {
    Rng rng = world.rng_for("gateway");
    return {.id = "hub",
            .is_persistent = rng.chance(0.5),
            .window = rng.chance(0.3) ? 1u : 10u,
            .wire = world.wire_quality(),
            .user = "hub",
            .claims_age = true};
  }
  static bool needs_request(const Device& device) {
    return !device.has_request && device.is_attached == device.car->is_in_garage();
  }
  static Bytes topic_of(const Device& device, const char* operation) {
    return "$gateway/" + device.car->id + '/' + operation;
  }

  World& world_;
  MqttClient& client_;
  std::vector<Device> devices_;
};

}  // namespace

std::unique_ptr<Part> make_gateway(World& world) {
  if (!world.chooses("gateway", 0.3)) return nullptr;
  constexpr std::size_t cars_max = 2;
  std::vector<Car*> cars;
  for (const auto& car : world.cars()) {
    if (car->client->options.broker == nullptr && cars.size() < cars_max) cars.push_back(car.get());
  }
  return std::make_unique<GatewayHub>(world, cars);
}

}  // namespace naru::test
