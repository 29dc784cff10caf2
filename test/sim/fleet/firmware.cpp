// test/sim/fleet/firmware.cpp
#include "test/sim/fleet/firmware.hpp"

#include "broker/mqtt/user_properties.hpp"
#include "test/sim/fleet/command_checks.hpp"

namespace naru::test {
namespace {

// Of a car that is not connected, the broker can know that only once it has noticed its full disk.
bool are_reports_withheld(const World& world, const Car& car) {
  const MqttClient& client = *car.client;
  const Server& server = *world.servers().front();
  if (world.is_cluster() || !server.is_disk_full() || client.options.broker != nullptr ||
      client.options.version != mqtt::Version::v3_1_1 || car.reports().empty())
    return false;
  return car.reports().back().answer == Report::Answer::none &&
         (client.is_connected() || !server.node()->shard(0).lanes().context().room.streams);
}

}  // namespace

Firmware::Firmware(CommandBook& book, CommandTarget& target, MqttClient& client)
    : book_(book),
      target_(target),
      client_(client),
      rng_(book.world.rng_for("firmware of " + target.id)) {}

void Firmware::step() {
  const WallMillis now = book_.world.wall();
  if (!client_.is_connected()) target_.unreachable_at = now;
  if (client_.server() == nullptr) target_.connected_at = now;
  // The broker dates a connection by its own clock: clocks.md.
  target_.connected_at = std::min(target_.connected_at, now - book_.clock_lag());
  const bool is_withheld =
      target_.car != nullptr && are_reports_withheld(book_.world, *target_.car);
  target_.withheld_since = is_withheld ? std::min(target_.withheld_since, now) : no_event;
}

SentCommand* Firmware::receive(BytesView id) {
  World& world = book_.world;
  world.trace(target_.id, " receives ", id);
  SentCommand* const command = book_.find(target_, id);
  if (command == nullptr) {
    world.fail(target_.id + " receives " + Bytes{id} + ", which nobody has sent to it");
    return nullptr;
  }
  check_receipt(book_, *command);
  if (command->receipts.empty()) {
    constexpr std::array routes{"directly", "through a bridge", "through a gateway", "as jobs",
                                "through a mapping"};
    world.count(Bytes{"commands received "} + routes.at(static_cast<std::size_t>(target_.route)));
    if (command->guard) world.count("guarded commands received");
    if (command->guard && command->guard->for_s != 0) world.count("lasting guards passed");
  }
  command->receipts.push_back(world.wall());
  return command;
}

void Firmware::run(SentCommand& command) {
  using enum CommandState;
  if (!started_.insert(command.id).second) {
    if (!command.replies.empty()) reply(command, command.replies.back());
    return;
  }
  const CommandState outcome = rng_.chance(0.7) ? succeeded : rng_.chance(0.5) ? failed : rejected;
  if (book_.world.is_calm() || rng_.chance(0.6)) return reply(command, outcome);
  if (rng_.chance(0.3)) reply(command, accepted);
  if (rng_.chance(0.5)) reply(command, running);
  if (rng_.chance(0.2)) return;
  reply_at(book_.world.wall() + rng_.below(rng_.chance(0.7) ? 20'000 : 2 * day_ms), command,
           outcome);
}

void Firmware::reply_at(WallMillis time, SentCommand& command, CommandState state) {
  ++work_;
  book_.at(time, [this, &command, state] {
    --work_;
    reply(command, state);
  });
}

void Firmware::reply(SentCommand& command, CommandState state, WallMillis retry_pause) {
  std::optional<MqttClient::Outgoing> message = make_reply(command, state);
  if (!message) return;
  book_.world.trace(target_.id, " replies ", broker::name(state), " to ", command.id);
  if (command.replies.empty() || command.replies.back() != state) command.replies.push_back(state);
  const auto attempts = std::make_shared<unsigned>(0);
  message->on_sent = [attempts] { ++*attempts; };
  message->on_answer = [this, &command, state, retry_pause, attempts](bool is_accepted) {
    if (!broker::has_ended(state)) return;
    if (!is_accepted) {
      ++work_;
      return book_.after(retry_pause, [this, &command, state, retry_pause] {
        --work_;
        reply(command, state, std::min(retry_pause * 4, hour_ms));
      });
    }
    // A resent publish cannot be the result of a mapped command: mappings.md.
    const bool is_ignored = target_.route == CommandTarget::Route::mapping && *attempts > 1;
    if (is_ignored || command.replied_at != no_event) return;
    command.replied_at = book_.world.wall();
    book_.on_replied(command);
  };
  client_.publish(std::move(*message));
}

std::optional<BytesView> Firmware::command_in(BytesView topic) const {
  const Bytes prefix = "vehicles/" + target_.id + "/commands/";
  return topic.starts_with(prefix) ? std::optional{topic.substr(prefix.size())} : std::nullopt;
}

std::optional<MqttClient::Outgoing> Firmware::make_reply(const SentCommand& command,
                                                         CommandState state) const {
  return MqttClient::Outgoing{
      "vehicles/" + target_.id + "/commands/" + command.id + "/reply",
      R"({"state":")" + Bytes{broker::name(state)} + R"(","result":)" + result_of(command) + '}'};
}

namespace {

// commands.md, "Device protocol". It is the same on a Pi.
class OwnClientFirmware final : public Firmware {
 public:
  OwnClientFirmware(CommandBook& book, CommandTarget& target, MqttClient& client)
      : Firmware(book, target, client) {
    client.options.filters.push_back("vehicles/" + target.id + "/commands/+");
    client.on_message.emplace_back([this](const mqtt::Publish& message) {
      const std::optional<BytesView> id = command_in(message.topic);
      if (SentCommand* const command = id ? receive(*id) : nullptr) run(*command);
    });
    if (rng_.chance(0.5)) return;
    client.on_connected.emplace_back([this](bool /*has_session*/) {
      // Behind a backlog, an earlier request may still wait.
      if (std::exchange(is_asking_, true)) return;
      client_.publish({.topic = "$commands/" + target_.id + "/get",
                       .payload = {},
                       .on_answer = [this](bool /*is_accepted*/) { is_asking_ = false; }});
    });
  }

 private:
  bool is_asking_ = false;
};

// gateways.md, "Protocol". The part `gateway` attaches and detaches the car.
class GatewayFirmware final : public Firmware {
 public:
  GatewayFirmware(CommandBook& book, CommandTarget& target, MqttClient& client)
      : Firmware(book, target, client) {
    client.on_message.emplace_back([this](const mqtt::Publish& message) { on_message(message); });
  }

  void step() override {
    Firmware::step();
    if (target_.car->is_in_garage()) target_.unreachable_at = book_.world.wall();
  }

 private:
  void on_message(const mqtt::Publish& message) {
    const std::optional<BytesView> id = command_in(message.topic);
    if (!id || target_.car->is_in_garage()) return;
    const Bytes topics = "$gateway/" + target_.id;
    if (mqtt::find_user_property(message.properties, "naru-guarded") &&
        target_.car->reports().back().attempts == 0) {
      book_.world.count("guarded commands discarded by a gateway");
      return client_.publish({topics + "/attach", {}});
    }
    SentCommand* const command = receive(*id);
    if (command == nullptr) return;
    client_.publish({topics + "/delivered", command->id});
    run(*command);
  }
};

}  // namespace

std::unique_ptr<Firmware> make_car_firmware(CommandBook& book, Car& car) {
  using Route = CommandTarget::Route;
  MqttClient& client = *car.client;
  const Route route = client.options.id != car.id        ? Route::gateway
                      : client.options.broker != nullptr ? Route::bridge
                                                         : Route::direct;
  CommandTarget& target = book.targets.emplace_back(CommandTarget{car.id, &car, route});
  if (route == Route::gateway) return std::make_unique<GatewayFirmware>(book, target, client);
  return std::make_unique<OwnClientFirmware>(book, target, client);
}

}  // namespace naru::test
