// broker/session/leader/command_senders.cpp
#include "broker/session/leader/command_senders.hpp"

#include <algorithm>

#include "broker/session/command/command_grant.hpp"
#include "broker/session/publish/publisher.hpp"
#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Keeps the end of a large campaign from stalling the shard.
constexpr std::size_t sender_decisions_max = 1'000;
constexpr WallMillis user_check_interval = 1'000;

// find_row(name) returns null if there is no such row.
CommandSender load_sender(const CommandRow& command, const auto& find_row) {
  const Bytes id = name_in(command.device, command.id);
  const Bytes* stored = find_row(DeviceRowName{DeviceRowKind::sender, id});
  CommandSender sender;
  // An unreadable sender counts as a revoked token.
  if (stored != nullptr && !storage::decode_row(*stored, sender)) return {.is_limited = true};
  stored = sender.is_limited ? find_row(DeviceRowName{DeviceRowKind::mqtt_sender, id}) : nullptr;
  if (stored != nullptr && !storage::decode_row(*stored, sender.mqtt.emplace()))
    sender.mqtt.reset();
  return sender;
}

}  // namespace

CommandSender CommandSenders::find(const LaneState& lane, const CommandRow& command) {
  return load_sender(command, [&](DeviceRowName name) { return lane.devices().find(name); });
}

CommandSender CommandSenders::latest(const LaneState& lane, const CommandRow& command) const {
  return load_sender(command, [&](DeviceRowName name) { return rows_.latest(lane, name); });
}

void CommandSenders::put(LaneState& lane, const CommandRow& command, const CommandSender& sender,
                         UnitDraft& unit) {
  if (sender.name.empty()) return;
  rows_.put(lane, {DeviceRowKind::sender, name_in(command.device, command.id)},
            storage::encode_row(sender), unit);
  if (sender.mqtt) put_mqtt(lane, command, *sender.mqtt, unit);
  if (sender.is_limited) charge(command, sender);
}

void CommandSenders::put_mqtt(LaneState& lane, const CommandRow& command, const MqttSender& sender,
                              UnitDraft& unit) {
  rows_.put(lane, {DeviceRowKind::mqtt_sender, name_in(command.device, command.id)},
            storage::encode_row(sender), unit);
}

void CommandSenders::erase(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  const Bytes id = name_in(command.device, command.id);
  for (const DeviceRowKind kind : {DeviceRowKind::sender, DeviceRowKind::mqtt_sender}) {
    if (rows_.latest(lane, {kind, id}) != nullptr) rows_.put(lane, {kind, id}, {}, unit);
  }
}

CommandSenders::Account& CommandSenders::charge(const CommandRow& command,
                                                const CommandSender& sender) {
  Account& account = accounts_.of(command.device)[{command.device, sender.token_id}];
  account.sender = sender;
  const std::size_t size = memory_of(command);
  account.bytes = account.bytes + size - std::exchange(account.open[command.id], size);
  return account;
}

void CommandSenders::note(const LaneState& lane, const CommandRow& command) {
  if (has_ended(state_of(command))) return forget(command);
  const CommandSender sender = find(lane, command);
  if (!sender.is_limited) return;
  charge(command, sender);
  watch(sender, right_of(sender, command));
}

void CommandSenders::forget(const CommandRow& command) {
  Accounts& accounts = accounts_.of(command.device);
  for (auto at = accounts.lower_bound({command.device, {}});
       at != accounts.end() && at->first.first == command.device; ++at) {
    Account& account = at->second;
    const auto size = account.open.find(command.id);
    if (size == account.open.end()) continue;
    account.bytes -= size->second;
    account.open.erase(size);
    account.deferred.erase({command.created_at, command.id});
    if (account.open.empty()) accounts.erase(at);
    return;
  }
}

CommandSenders::Usage CommandSenders::usage_of(BytesView device, BytesView token_id) const {
  Usage usage;
  const Accounts& accounts = accounts_.of(device);
  for (auto at = accounts.lower_bound({Bytes{device}, {}});
       at != accounts.end() && at->first.first == device; ++at) {
    if (!token_id.empty() && at->first.second != token_id) continue;
    const Account& account = at->second;
    usage.open += account.open.size();
    usage.bytes += account.bytes;
  }
  return usage;
}

void CommandSenders::use_tokens(LimitedTokens tokens) {
  if (std::exchange(awaits_tokens_, false) || tokens.ids != tokens_.ids) decide_at_ = 0;
  tokens_ = std::move(tokens);
}

CommandSenders::Right CommandSenders::right_of(const CommandSender& sender) const {
  if (!sender.is_limited) return Right::valid;
  if (sender.ends_at != 0 && context_.wall >= sender.ends_at) return Right::expired;
  if (!tokens_.ids) return Right::unknown;
  if (tokens_.ids->contains(sender.token_id))
    return context_.store_now < tokens_.trusted_until ? Right::valid : Right::unknown;
  // Another node can know of a new token before this one does.
  return tokens_.records_version >= sender.records_version ? Right::revoked : Right::unknown;
}

CommandSenders::Right CommandSenders::right_of(const CommandSender& sender,
                                               const CommandRow& command) const {
  if (!sender.mqtt) return right_of(sender);
  const CommandGrants* const grants = context_.settings.fleet.command_grants.get();
  const bool is_granted = grants != nullptr && grants->find(sender.mqtt->user, command.device,
                                                            command.name, command.group) != nullptr;
  if (!is_granted) return Right::revoked;
  // A user that is missing may be one that this node has not read yet, so the command only waits.
  const bool is_missing = sender.mqtt->has_password && !publisher_.has_password(sender.mqtt->user);
  return is_missing ? Right::unknown : Right::valid;
}

void CommandSenders::watch(const CommandSender& sender, Right right) {
  if (right == Right::unknown) awaits_tokens_ = true;
  if (right == Right::unknown && sender.mqtt)
    decide_at_ = std::min(decide_at_, context_.wall + user_check_interval);
  if (right == Right::revoked) decide_at_ = 0;
  if (sender.ends_at != 0) decide_at_ = std::min(decide_at_, sender.ends_at);
}

bool CommandSenders::is_confirmed(const LaneState& lane, const CommandRow& command) const {
  return right_of(find(lane, command), command) == Right::valid;
}

void CommandSenders::defer(const LaneState& lane, const CommandRow& command) {
  if (has_ended(state_of(command))) return;
  const CommandSender sender = find(lane, command);
  charge(command, sender).deferred.emplace(command.created_at, command.id);
  watch(sender, right_of(sender, command));
}

void CommandSenders::decide_account(LaneState& lane, BytesView device, Account& account,
                                    std::vector<Decision>& decisions) {
  for (const auto& [id, size] : account.open) {
    const CommandRow* const command = lane.ledger().find(device, id);
    if (command == nullptr) continue;  // note() follows its commit.
    const Right right = right_of(account.sender, *command);
    if (right == Right::revoked || right == Right::expired)
      decisions.push_back({&lane, command, right});
    watch(account.sender, right);  // A command that must end stays due until that is committed.
  }
  std::erase_if(account.deferred, [&](const auto& deferred) {
    const CommandRow* const command = lane.ledger().find(device, deferred.second);
    const bool is_valid = command != nullptr && right_of(account.sender, *command) == Right::valid;
    if (is_valid) decisions.push_back({&lane, command, Right::valid});
    return is_valid || command == nullptr;
  });
}

std::vector<CommandSenders::Decision> CommandSenders::decide() {
  std::vector<Decision> decisions;
  const std::shared_ptr<const CommandGrants>& grants = context_.settings.fleet.command_grants;
  if (context_.wall < decide_at_ && grants == decided_grants_) return decisions;
  decided_grants_ = grants;
  decide_at_ = never;
  context_.each_lane([&](LaneState& lane) {
    for (auto& [key, account] : accounts_[lane.lane()]) {
      if (decisions.size() >= sender_decisions_max || !context_.decides(lane.lane())) {
        decide_at_ = 0;
        return;
      }
      decide_account(lane, key.first, account, decisions);
    }
  });
  return decisions;
}

}  // namespace naru::broker
