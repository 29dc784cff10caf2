// test/sim/fleet/sim_bridge.cpp
#include "test/sim/fleet/sim_bridge.hpp"

#include "broker/bridge/bridge_clocks.hpp"
#include "broker/shard/bridge_calls.hpp"

namespace naru::test {
namespace {

using broker::Side;

// Each is somewhat longer than the timer of CommandRelay that it waits for.
constexpr Millis bridge_survey_time{1'200}, bridge_command_time{6'000};
constexpr Seconds bridge_answer_timeout{120};
constexpr WallMillis bridge_first_wake_pause = 2'000;

class PiClocks final : public broker::BridgeClocks {
 public:
  PiClocks(const broker::LocalBroker& bridge, Server& pi, Bytes& floors)
      : bridge_(bridge), pi_(pi), floors_(floors) {}

  Instant now() const override { return bridge_.now(); }
  StoreMillis store_now() const override { return pi_.api().store_now(); }
  WallMillis wall() const override { return pi_.api().wall(); }
  std::optional<mqtt::ReceiptAge> age_of(std::uint32_t incarnation, StoreMillis at) const override {
    const auto age = pi_.node()->boots().age_of(incarnation, at, store_now());
    if (!age) return std::nullopt;
    return mqtt::ReceiptAge{age->least_ms, age->latest_date, age->is_undated};
  }
  void date_boot(WallMillis wall) override { pi_.node()->date_boot(wall); }
  Bytes read_floors() const override { return floors_; }
  void write_floors(const Bytes& rows) override { floors_ = rows; }

 private:
  const broker::LocalBroker& bridge_;
  Server& pi_;
  Bytes& floors_;
};

broker::BridgeSettings with_clocks(broker::BridgeSettings settings,
                                   const broker::LocalBroker& bridge, Server& pi, Bytes& floors) {
  connect_clocks(settings, std::make_shared<PiClocks>(bridge, pi, floors),
                 pi.node()->shard(0).settings().incarnation);
  return settings;
}

// Returns a result that goes to `then` when the last shard has released it.
template <class T>
std::shared_ptr<T> make_joint_result(std::function<void(T)> then) {
  return {new T{},
          [then = std::move(then)](T* value) { then(std::move(*std::unique_ptr<T>{value})); }};
}

Millis skipped_time(const World& world) {
  return Millis{world.wall() - SimNode::wall_now(world.now())};
}

}  // namespace

SimBridge::SimBridge(Server& pi, broker::BridgeSettings settings, SimUplink& uplink,
                     BridgeCheck& check, Rng rng)
    : pi_(pi),
      world_(pi.world),
      uplink_(uplink),
      check_(check),
      rng_(rng),
      answers_(std::make_shared<std::vector<std::function<void()>>>()),
      core_(with_clocks(std::move(settings), *this, pi, uplink.date_floors), rng_.fork()),
      requests_(core_, *this,
                [answers = answers_](auto step) { answers->push_back(std::move(step)); }),
      world_skipped_(skipped_time(world_)) {
  facts_.name = core_.settings().name;
  facts_.local_client_id = core_.settings().local_client_id;
  core_.start(SimBridge::now());
}

Instant SimBridge::now() const { return world_.now() + skipped_; }

broker::BridgeFacts SimBridge::facts() const {
  broker::BridgeFacts facts = facts_;
  facts.connected = core_.is_up();
  facts.counters = core_.counters();
  return facts;
}

// ---- the Pi's node -----------------------------------------------------------------------------

void SimBridge::post_to_all(const std::function<void(broker::ShardCore&)>& work) {
  for (std::uint16_t shard = 0; shard < pi_.node()->shards(); ++shard)
    pi_.node()->post(shard, work);
}

void SimBridge::look_at_queue(const Bytes& client_id,
                              std::function<void(broker::QueuePlace)> then) {
  pi_.node()->post(pi_.api().shard_of(client_id),
                   [client_id, then = std::move(then)](broker::ShardCore& core) {
                     then(find_queue_place(core, client_id));
                   });
}

void SimBridge::store_dead_letter(const Bytes& client_id, broker::Undeliverable letter,
                                  std::function<void(bool)> then) {
  world_.count("dead letters of the bridge");
  auto store = [client_id, letter = std::move(letter)](broker::ShardCore& core,
                                                       std::uint64_t request) {
    store_bridge_letter(core, client_id, letter, request);
    return true;
  };
  pi_.api().post_commit(pi_.api().shard_of(client_id), std::move(store), std::move(then));
}

void SimBridge::survey_clients(broker::ClientQuery query,
                               std::function<void(broker::ClientSurvey)> then) {
  has_commands_ = !query.commands.empty();
  post_to_all([survey = make_joint_result(std::move(then)), query = std::move(query)](
                  broker::ShardCore& core) { broker::survey_clients(core, query, *survey); });
}

void SimBridge::hand_over(broker::CommandHandover command, std::function<void(bool)> then,
                          std::function<void(Bytes)> on_reply) {
  world_.trace("the bridge hands command ", command.id, " to ", command.device);
  world_.count("commands handed over by the bridge");
  post_to_all([is_taken = make_joint_result(std::move(then)), command = std::move(command),
               on_reply = std::move(on_reply)](broker::ShardCore& core) {
    watch_replies(core, command, on_reply);
    broker::hand_over(core, command,
                      [is_taken](bool is_acknowledged) { *is_taken |= is_acknowledged; });
  });
}

// ---- connections -------------------------------------------------------------------------------

void SimBridge::lose_link() {
  if (!remote_.wire) return;
  remote_.wire->cut();
  stalled_until_ = {};
  if (rng_.chance(0.3)) return;  // The next step tells the core.
  world_.count("half-open links of the bridge");
  remote_.wire.reset();
  check_.on_link_end();
}

void SimBridge::dial() {
  Server& server = world_.any_server(rng_);
  if (!uplink_.has_network) return core_.on_lost(Side::remote, "Network is unreachable", now());
  if (server.node() == nullptr) return core_.on_lost(Side::remote, "Connection refused", now());
  remote_.wire = std::make_unique<Wire>(server, uplink_.wire, rng_.fork());
  last_traffic_ = world_.now();
  core_.on_open(Side::remote, now());
}

// Makes the connection of that side the one that the core asks for.
void SimBridge::follow(Side side) {
  Connection& it = connection(side);
  while (it.number != core_.wished(side)) {
    const std::uint64_t number = core_.wished(side);
    if (number == 0) send(side);
    if (side == Side::remote) {
      check_.on_link_end();
      if (it.wire && world_.now() < std::exchange(stalled_until_, {})) it.wire->cut();
    }
    if (it.wire) closing_.push_back(std::move(it.wire));
    it = {.number = number, .wire = nullptr, .unread = {}};
    if (number == 0) return;
    if (side == Side::remote) {
      dial();
    } else {
      it.wire = std::make_unique<Wire>(pi_, WireQuality{Millis{1}}, rng_.fork(), own_bridge_link);
      core_.on_open(side, now());
    }
  }
}

void SimBridge::send(Side side) {
  const Bytes output = std::exchange(core_.output(side), {});
  Wire* const wire = connection(side).wire.get();
  if (output.empty() || wire == nullptr) return;
  wire->send(output);
  if (side == Side::local) return;
  if (!check_.awaits_answer()) last_traffic_ = world_.now();
  check_.on_sent(output);
  if (world_.is_calm() || !rng_.chance(uplink_.stall)) return;
  const Millis time{rng_.below(rng_.chance(0.05) ? 100'000 : 8'000)};
  world_.trace("the bridge's link stalls for ", time.count(), " ms");
  world_.count("stalls of the bridge");
  stalled_until_ = world_.now() + time;
}

void SimBridge::receive(Side side) {
  Connection& it = connection(side);
  if (!it.wire || it.number != core_.wished(side)) return;
  if (side == Side::local) {
    it.unread += it.wire->step();
  } else if (const Bytes arrived = world_.now() < stalled_until_ ? Bytes{} : it.wire->step();
             !arrived.empty()) {
    last_traffic_ = world_.now();
    if (check_.on_received(arrived, it.wire->server())) wake_pause_ = wake_at_ = 0;
    it.unread += arrived;
  }
  if (!it.unread.empty() && core_.wants_input(side))
    it.unread.erase(0, core_.receive(side, it.unread, now()));
  if (it.wire->is_closed() && it.number == core_.wished(side))
    core_.on_lost(side, "connection closed by the peer", now());
}

void SimBridge::take_events() {
  for (broker::BridgeEvent event; core_.next_event(event);) {
    facts_.apply(event);
    const bool is_up = event.kind == broker::BridgeEvent::Kind::up;
    world_.trace("the bridge reports: ", is_up ? "up, " : "", event.text);
    if (!is_up) continue;
    world_.count("connections of the bridge");
    await_survey();
  }
}

// ---- time --------------------------------------------------------------------------------------

void SimBridge::count_skipped_time() {
  const Millis all = skipped_time(world_);
  if (!remote_.wire) skipped_ += all - world_skipped_;
  world_skipped_ = all;
}

void SimBridge::step() {
  count_skipped_time();
  for (const auto& answer : std::exchange(*answers_, {})) answer();
  for (const Side side : {Side::local, Side::remote}) receive(side);
  if (core_.next_deadline() <= now()) core_.on_time(now());
  for (const Side side : {Side::local, Side::remote}) follow(side);
  for (const Side side : {Side::local, Side::remote}) send(side);
  requests_.pass();
  take_events();
  std::erase_if(closing_, [](const auto& wire) { return wire->step(), !wire->is_busy(); });
  if (check_.awaits_answer() && world_.now() - last_traffic_ > bridge_answer_timeout) lose_link();
  if (!uplink_.has_network || (world_.has_skipped() && is_connected())) wake_pause_ = wake_at_ = 0;
  if (!remote_.wire && uplink_.has_network && world_.wall() >= wake_at_) {
    wake_pause_ = std::clamp(wake_pause_ * 2, bridge_first_wake_pause, hour_ms);
    wake_at_ = world_.wall() + wake_pause_;
  }
}

void SimBridge::await_survey() { busy_until_ = world_.now() + bridge_survey_time; }

bool SimBridge::is_busy() const {
  using State = broker::BridgeCore::State;
  const auto is_moving = [](const Connection& it) {
    return it.wire && (it.wire->is_busy() || it.wire->is_closed());
  };
  if (!answers_->empty() || !closing_.empty() || is_moving(local_) || is_moving(remote_) ||
      core_.state() == State::preparing)
    return true;
  const Instant now = world_.now();
  return remote_.wire &&
         (!core_.is_up() || check_.awaits_answer() || now < std::max(stalled_until_, busy_until_) ||
          (has_commands_ && now < last_traffic_ + bridge_command_time));
}

WallMillis SimBridge::next_event() const {
  return !remote_.wire && uplink_.has_network ? wake_at_ : no_event;
}

}  // namespace naru::test
