// test/sim/fleet/mapped_firmware.cpp
//
// A lamp behind a program such as Zigbee2MQTT, and the check of its presence: mappings.md, "Devices
// behind another program". The lamp drops off its radio network now and then.
//
// With `late-answers`, the lamp stalls and then answers in order, and the mapping cannot see which
// command an answer is for. Around a fault it can, since answers are then lost. So it can after a
// change of leader, since only the leader's memory has the commands whose answers are owed.
#include <nlohmann/json.hpp>

#include "broker/fleet/mapping/mapping.hpp"
#include "broker/net/http/json_text.hpp"
#include "test/sim/fleet/firmware.hpp"

namespace naru::test {
namespace {

// The guide says "about a second". The broker asks the program's lane once in each second.
constexpr WallMillis presence_delay_max = 4'000;
constexpr WallMillis lamp_stall_max = 30'000;
constexpr WallMillis owed_answer_time = 3 * minute_ms;  // The broker waits for two.

class MappedFirmware final : public Firmware {
 public:
  MappedFirmware(CommandBook& book, CommandTarget& target, MqttClient& client)
      : Firmware(book, target, client),
        topic_("zigbee/" + target.id),
        stalls_(book.world.chooses("late-answers", 0.6)) {
    client.options.filters.push_back(topic_ + "/set");
    client.on_message.emplace_back([this](const mqtt::Publish& message) {
      if (SentCommand* const command = is_online_ ? receive(message.payload) : nullptr)
        stalls_ ? answer_in_order(*command) : run(*command);
    });
    client.on_connected.emplace_back([this](bool /*has_session*/) { plan_look(); });
    book_.after(0, [this] { change(); });
  }

  void step() override {
    Firmware::step();
    if (!is_online_) target_.unreachable_at = book_.world.wall();
    if (!client_.is_connected()) changed_at_ = book_.world.wall();
    if (book_.world.is_calm() && !is_online_) change();
    if (const Server* const leader = find_leader(); std::exchange(leader_, leader) != leader)
      moved_at_ = book_.world.wall();
  }

 private:
  const Server* find_leader() const {
    const cluster::LaneId lane = cluster::lane_of(target_.id);
    for (const Server* const server : book_.world.servers()) {
      SimNode* const node = server->node();
      if (node != nullptr && node->shard(lane % node->shards()).tenure(lane) != 0) return server;
    }
    return nullptr;
  }

  void answer_in_order(SentCommand& command) {
    const WallMillis now = book_.world.wall();
    if (now < answers_at_) {
      book_.world.count("mapped commands behind a late answer");
    } else {
      answers_at_ = now + (rng_.chance(0.8) ? rng_.below(lamp_stall_max) : 0);
      for (WallMillis time = now; time < answers_at_; time += 1'000) book_.at(time, [] {});
    }
    if (command.receipts.size() > 1) return;
    reply_at(answers_at_, command,
             rng_.chance(0.7) ? CommandState::succeeded : CommandState::failed);
  }

  void change() {
    World& world = book_.world;
    if (world.is_calm() && is_online_) return;
    is_online_ = !is_online_;
    world.trace(target_.id, is_online_ ? " is online" : " is offline");
    announced_at_ = no_event;
    const auto on_answer = [this, change = ++changes_](bool is_accepted) {
      // A full disk takes the message, which nobody stores, and keeps no row of a new device.
      if (!is_accepted || change != changes_ || client_.server()->is_disk_full()) return;
      announced_at_ = changed_at_ = book_.world.wall();
      plan_look();
    };
    client_.publish({.topic = topic_ + "/availability",
                     .payload = is_online_ ? "online" : R"({"state":"offline"})",
                     .on_answer = on_answer});
    book_.after(rng_.below(is_online_ ? 6 * day_ms : day_ms), [this] { change(); });
  }

  // The broker's timers run only in steps, so the world must have one in each second.
  void plan_look() {
    for (WallMillis time = 1'000; time <= presence_delay_max; time += 1'000)
      book_.after(time, [] {});
    book_.after(presence_delay_max + 1'000, [this] { look(); });
  }

  bool is_presence_due(WallMillis time) const {
    return announced_at_ != no_event && !book_.is_undone({announced_at_, no_event}) &&
           std::max(changed_at_, book_.troubled_at()) + presence_delay_max < time;
  }

  void look() {
    World& world = book_.world;
    if (!is_presence_due(world.wall())) return;
    const auto check = [this, &world, asked_at = world.wall()](const Reply& reply) {
      if (!is_presence_due(asked_at) || (reply.status != 200 && reply.status != 404)) return;
      const auto body = broker::parse_json(reply.body).value_or(broker::Json::object());
      world.count("presence checks of a mapped device");
      if (body.value("connected", false) != is_online_)
        world.fail(target_.id + (is_online_ ? " is online" : " is offline") + ": " + reply.body);
    };
    world.call("GET", "/v1/devices/" + target_.id, {}, check);
  }

  std::optional<MqttClient::Outgoing> make_reply(const SentCommand& command,
                                                 CommandState state) const override {
    if (state != CommandState::succeeded && state != CommandState::failed) return std::nullopt;
    const WallMillis fault_at = std::max({target_.unreachable_at, book_.troubled_at(), moved_at_});
    const bool hides_id = stalls_ && fault_at + owed_answer_time < command.receipts.front();
    const broker::Json answer{{"of", command.id},  // Only for the checkers.
                              {"id", hides_id ? "any" : command.id},
                              {"outcome", broker::name(state)}};
    return MqttClient::Outgoing{topic_, answer.dump()};
  }

  const Bytes topic_;
  const bool stalls_;
  WallMillis answers_at_ = 0;       // The end of the last stall.
  const Server* leader_ = nullptr;  // Of the lamp's lane.
  WallMillis moved_at_ = 0;         // When that last changed.
  bool is_online_ = false;
  std::uint64_t changes_ = 0;
  WallMillis announced_at_ = no_event;  // The PUBACK of the message about the last change.
  WallMillis changed_at_ = 0;           // That time, or when the program last had no connection.
};

}  // namespace

std::unique_ptr<Firmware> make_mapped_firmware(CommandBook& book) {
  World& world = book.world;
  const broker::MappingText text{
      .name = "lamps",
      .match = {"lamp*"},
      .commands = {},
      .topic = "zigbee/${device}/set",
      .payload = "${command.id}",
      .result = "zigbee/${device}",
      .succeeded_when =
          "(result.id = command.id or result.id = 'any') and result.outcome = 'succeeded'",
      .failed_when = "(result.id = command.id or result.id = 'any') and result.outcome = 'failed'",
      .via = "zigbee",
      .availability = "zigbee/${device}/availability"};
  const auto mappings = std::make_shared<const broker::MappingSet>(
      std::vector{broker::Mapping::compile(text).value()});
  for (Server* const server : world.servers()) {
    broker::FleetSettings& fleet = server->options.settings.fleet;
    fleet.mappings = mappings;
    fleet.result_topics =
        std::make_shared<const std::vector<broker::ResultTopic>>(mappings->result_topics());
  }
  MqttClient& client = world.add_client({.id = text.via,
                                         .is_persistent = world.rng_for(text.via).chance(0.5),
                                         .wire = world.wire_quality(),
                                         .user = text.via});
  CommandTarget& target =
      book.targets.emplace_back(CommandTarget{"lamp1", nullptr, CommandTarget::Route::mapping});
  return std::make_unique<MappedFirmware>(book, target, client);
}

}  // namespace naru::test
