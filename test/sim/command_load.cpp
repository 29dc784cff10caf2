#include "test/sim/command_load.hpp"

#include <algorithm>
#include <array>

#include "broker/fleet/mapping/mapping.hpp"
#include "broker/session/command/command_grant.hpp"
#include "cluster/lanes/lane_id.hpp"
#include "storage/base/crc32c.hpp"

namespace naru::test {

using broker::CommandState, broker::has_ended, broker::LaneId, broker::state_of;
using mqtt::Qos, mqtt::Version;

namespace {

constexpr std::array<std::uint64_t, 4> expiries_ms = {300, 3'000, 20'000, 40'000};
constexpr StoreMillis on_the_way = 100;  // Between two nodes, while nothing stands still.
constexpr std::size_t read_again = 2;    // Commands that have ended, per step.

// clang-format off
constexpr std::array device_rows = {
  //            id           kept   version          takes                answers              at last
  DeviceManner{"prompt",     true,  Version::v3_1_1, Qos::at_least_once,  Qos::at_least_once,  CommandState::succeeded},
  DeviceManner{"passing",    false, Version::v5,     Qos::at_least_once,  Qos::at_least_once,  CommandState::succeeded},
  DeviceManner{"sleeper",    true,  Version::v5,     Qos::exactly_once,   Qos::exactly_once,   CommandState::succeeded, 0xffffffff, 20, true},
  DeviceManner{"old",        false, Version::v3_1_1, Qos::at_least_once,  Qos::exactly_once,   CommandState::succeeded},
  DeviceManner{"mute",       true,  Version::v5,     Qos::at_least_once,  Qos::at_least_once,  CommandState::queued},
  DeviceManner{"narrow",     false, Version::v5,     Qos::exactly_once,   Qos::at_least_once,  CommandState::failed, 0, 2},
  DeviceManner{"brief",      true,  Version::v5,     Qos::at_least_once,  Qos::at_least_once,  CommandState::succeeded, 3},
  DeviceManner{"forgetful",  true,  Version::v5,     Qos::at_least_once,  Qos::exactly_once,   CommandState::rejected, 0xffffffff, 20, true, 0.3},
};
constexpr std::array mapped_device_rows = {
  DeviceManner{"plug",       false, Version::v3_1_1, Qos::at_most_once,   Qos::at_least_once,  CommandState::succeeded, 0, 20, false, 0, true},
  DeviceManner{"plug-kept",  true,  Version::v5,     Qos::at_least_once,  Qos::at_least_once,  CommandState::succeeded, 0xffffffff, 20, true, 0, true},
};
// clang-format on

StoreMillis in_store_time(WallMillis wall) {
  return wall - (SimNode::wall_now(Instant{}) - SimNode::store_now(Instant{}));
}

const broker::CommandRow* row_of(SimNode& node, const std::string& device, const std::string& id) {
  const auto lane = cluster::lane_of(device);
  return node.home_of(lane).lane(lane).ledger().find(device, id);
}

// What the device has to get.
std::uint64_t sum_of(const broker::CommandRow& row) {
  const std::string body = R"({"id":")" + row.id + R"(","name":")" + row.name + R"(","payload":)" +
                           row.payload + R"(,"expires_at":)" + std::to_string(row.expires_wall) +
                           '}';
  return crc32c(body);
}

}  // namespace

void turn_mappings_on(SimNodeOptions& options) {
  const broker::MappingText text{"plugs",
                                 {"plug*"},
                                 {},
                                 "plugs/${device}/commands/${command.id}",
                                 {},
                                 "plugs/${device}/commands/+/reply",
                                 "result = command.id"};
  broker::FleetSettings& fleet = options.settings.fleet;
  fleet.mappings = std::make_shared<const broker::MappingSet>(
      std::vector{broker::Mapping::compile(text).value()});
  fleet.result_topics =
      std::make_shared<const std::vector<broker::ResultTopic>>(fleet.mappings->result_topics());
  broker::CommandGrants grants;
  grants.grants.push_back({"app", {}, {}, {}});
  fleet.command_grants = std::make_shared<const broker::CommandGrants>(std::move(grants));
}

CommandLoad::Broker CommandLoad::only(SimNode* node) {
  if (node == nullptr) return {{}, [](LaneId) { return nullptr; }};
  return {{node}, [node](LaneId) { return node; }};
}

CommandLoad::CommandLoad(double rate, SimDevice::Faults faults, bool several_nodes, Rng rng)
    : rate_(rate), rng_(rng) {
  seen_.several_nodes = several_nodes;
  for (const DeviceManner& manner : device_rows) add_device(manner, faults);
}

void CommandLoad::add_device(const DeviceManner& manner, SimDevice::Faults faults) {
  const auto number = static_cast<std::uint32_t>(devices_.size() + 1);
  devices_.push_back(
      std::make_unique<SimDevice>(manner, number, faults, seen_, history_, rng_.fork()));
  waiting_.push_back(false);
}

void CommandLoad::use_mappings(SimDevice::Faults faults) {
  for (const DeviceManner& manner : mapped_device_rows) add_device(manner, faults);
  has_mqtt_sender_ = true;
}

void CommandLoad::add(CommandEvent event, const Command& command, Instant now, CommandRecord more) {
  if (more.at == 0) more.at = SimNode::store_now(now);
  more.event = event;
  more.command = command.id;
  history_.push_back(std::move(more));
}

// ---- the operator ------------------------------------------------------------------------------

void CommandLoad::step(const Broker& broker, Instant now) {
  if (!broker.nodes.empty() && !calm_) operate(broker, now);
  for (auto& device : devices_) device->step(broker.nodes, now);
}

SimNode* CommandLoad::home_of(const Broker& broker, std::size_t which) const {
  return broker.home(cluster::lane_of(devices_[commands_[which].device]->id()));
}

void CommandLoad::operate(const Broker& broker, Instant now) {
  if (rng_.chance(rate_)) {
    Command command;
    command.id = "c" + std::to_string(commands_.size() + 1);
    command.device = rng_.chance(0.2) ? 0 : rng_.below(devices_.size());
    if (devices_[command.device]->is_mapped()) add(CommandEvent::mapped, command, now);
    commands_.push_back(std::move(command));
    SimNode* const home = home_of(broker, commands_.size() - 1);
    if (home != nullptr) send(*home, commands_.size() - 1, now);
  }
  if (commands_.empty()) return;
  const std::size_t recent = std::min<std::size_t>(commands_.size(), 12);
  const std::size_t some = commands_.size() - 1 - rng_.below(recent);
  const bool wonders = commands_[some].open || !commands_[some].promised;
  SimNode* const home = home_of(broker, some);
  if (home == nullptr) return;
  if (rng_.chance(wonders ? 0.05 : 0.002)) send(*home, some, now);
  if (rng_.chance(rate_ / 4)) cancel(*home, some, now);
}

// As POST does it.
void CommandLoad::send(SimNode& home, std::size_t which, Instant now) {
  Command& command = commands_[which];
  if (command.gone) return;
  const std::string device = devices_[command.device]->id();
  broker::NewCommand wanted;
  wanted.device = device;
  wanted.id = command.id;
  wanted.name = "unlock";
  wanted.payload = R"({"door":)" + std::to_string(which) + '}';
  const std::uint64_t lasts = 1 + rng_.below(expiries_ms[rng_.below(expiries_ms.size())]);
  wanted.expires_at = home.store_time(now) + lasts;
  wanted.expires_wall = SimNode::wall_now(now) + static_cast<WallMillis>(lasts);
  if (has_mqtt_sender_ && which % 3 == 0)
    wanted.sender = {"mqtt:app", "a", true, 0, 0, {{"app", "app", "app", "replies/app"}}};
  add(CommandEvent::asked, command, now);
  if (row_of(home, device, command.id) != nullptr) {
    command.promised = true;
    return add(CommandEvent::promised, command, now);
  }
  command.open = true;
  asked_[++requests_] = {which, false, &home};
  home.home_of(cluster::lane_of(device)).submit(wanted, requests_);
}

// As DELETE does it.
void CommandLoad::cancel(SimNode& home, std::size_t which, Instant now) {
  const Command& command = commands_[which];
  const std::string device = devices_[command.device]->id();
  asked_[++requests_] = {which, true, &home};
  add(CommandEvent::cancel_asked, command, now);
  broker::LaneShard& shard = home.home_of(cluster::lane_of(device));
  if (!shard.cancel(device, command.id, requests_)) asked_.erase(requests_);
}

void CommandLoad::read(const Broker& broker, std::size_t which, Instant now) {
  Command& command = commands_[which];
  if (command.gone) return;
  SimNode* const home = home_of(broker, which);
  if (home == nullptr) return;
  SimDevice& device = *devices_[command.device];
  const broker::CommandRow* const row = row_of(*home, device.id(), command.id);
  if (row == nullptr && command.steps.empty()) return;
  const auto same = [](const storage::CommandStep& a, const storage::CommandStep& b) {
    return a.state == b.state && a.at == b.at;
  };
  const bool kept =
      row != nullptr && row->steps.size() >= command.steps.size() &&
      std::equal(command.steps.begin(), command.steps.end(), row->steps.begin(), same);
  if (!kept) {
    command.gone = true;
    return add(CommandEvent::vanished, command, now, {});
  }
  for (std::size_t i = command.steps.size(); i < row->steps.size(); ++i) {
    CommandRecord step;
    step.at = in_store_time(row->steps[i].at);
    step.state = row->steps[i].state;
    step.expires_at = SimNode::store_now(now) + row->expires_at - home->store_time(now);
    if (row->expires_at == 1) {  // It had expired when a replica received it.
      step.expires_at = std::min(in_store_time(row->expires_wall), SimNode::store_now(now));
    }
    add(CommandEvent::step, command, now, step);
  }
  if (command.steps.size() != row->steps.size()) {
    command.steps = row->steps;
    device.sums()[command.id] = device.is_mapped() ? crc32c(row->payload) : sum_of(*row);
  }
  if (!command.open || command.promised) return;
  // An answer that came sooner than the command itself: the interface waits for it.
  const bool asks = std::any_of(asked_.begin(), asked_.end(), [&](const auto& each) {
    return each.second.command == which && !each.second.cancels;
  });
  if (asks) return;
  command.open = false;
  command.promised = true;
  add(CommandEvent::promised, command, now);
}

void CommandLoad::hear(const Broker& broker, Instant now) {
  for (SimNode* const node : broker.nodes) {
    for (auto& device : devices_) device->take_output(*node, now);
  }
  for (SimNode* const node : broker.nodes) {
    for (const broker::Answered& answer : node->take_answered()) {
      const auto found = asked_.find(answer.request);
      if (found == asked_.end()) continue;
      const Asked asked = found->second;
      asked_.erase(found);
      const Command& command = commands_[asked.command];
      if (asked.cancels && !answer.failed) add(CommandEvent::cancelled, command, now);
      if (!asked.cancels && answer.failed && !seen_.is_replicated)
        add(CommandEvent::refused, command, now);
    }
  }
  while (first_open_ < commands_.size() && !commands_[first_open_].steps.empty() &&
         has_ended(commands_[first_open_].steps.back().state)) {
    ++first_open_;
  }
  for (std::size_t i = first_open_; i < commands_.size(); ++i) read(broker, i, now);
  for (std::size_t i = 0; i < read_again && first_open_ > 0; ++i) {
    read(broker, rng_.below(first_open_), now);
  }
}

void CommandLoad::on_broker_dead(Instant now, const SimNode* node) {
  for (auto& device : devices_) device->on_broker_dead(now, node);
  std::erase_if(asked_,
                [&](const auto& each) { return node == nullptr || each.second.node == node; });
}

void CommandLoad::freeze(const SimNode& node) {
  for (auto& device : devices_) device->freeze(node);
}

// ---- the end -----------------------------------------------------------------------------------

void CommandLoad::calm() {
  calm_ = true;
  for (auto& device : devices_) device->calm();
}

std::string CommandLoad::unsettled() const {
  std::string who;
  for (const auto& device : devices_) {
    if (!device->is_settled()) who += " device " + device->id();
  }
  for (const Command& command : commands_) {
    const bool ended =
        command.gone || command.steps.empty() || has_ended(command.steps.back().state);
    if (!ended) who += " command " + command.id;
  }
  return who;
}

void CommandLoad::note_waiting(Instant now) {
  for (const Command& command : commands_) {
    if (!waiting_[command.device] && devices_[command.device]->is_ready()) {
      add(CommandEvent::waiting, command, now);
    }
  }
  for (std::size_t i = 0; i < devices_.size(); ++i) {
    waiting_[i] = waiting_[i] || devices_[i]->is_ready();
  }
}

void CommandLoad::read_all(const Broker& broker, Instant now) {
  for (std::size_t i = 0; i < commands_.size(); ++i) read(broker, i, now);
}

// Of the devices' connections only what concerns any client: their payloads are not the crowd's.
Violations CommandLoad::check() const {
  Violations found = check_commands(history_, seen_.several_nodes ? on_the_way : 0,
                                    seen_.is_replicated ? on_the_way : 0);
  const Timeline seen{seen_};
  for (const auto check : {check_session_state, check_bounds, check_protocol}) {
    for (Violation& violation : check(seen)) found.push_back(std::move(violation));
  }
  return found;
}

std::size_t CommandLoad::succeeded() const {
  return static_cast<std::size_t>(
      std::count_if(commands_.begin(), commands_.end(), [](const Command& command) {
        return !command.steps.empty() && command.steps.back().state == CommandState::succeeded;
      }));
}

}  // namespace naru::test
