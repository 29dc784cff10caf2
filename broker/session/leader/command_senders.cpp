// broker/session/leader/command_senders.cpp
#include "broker/session/leader/command_senders.hpp"

#include <algorithm>

#include "storage/tables/schema.hpp"

namespace naru::broker {
namespace {

// Keeps the end of a large campaign from stalling the shard.
constexpr std::size_t sender_decisions_max = 1'000;

const Bytes* find_sender_row(const LaneState& lane, const CommandRow& command) {
  return lane.devices().find({DeviceRowKind::sender, name_in(command.device, command.id)});
}

CommandSender decode_sender(const Bytes* stored) {
  CommandSender sender;
  // An unreadable sender counts as a revoked token.
  if (stored != nullptr && !storage::decode_row(*stored, sender)) return {.is_limited = true};
  return sender;
}

}  // namespace

CommandSender CommandSenders::find(const LaneState& lane, const CommandRow& command) {
  return decode_sender(find_sender_row(lane, command));
}

CommandSender CommandSenders::latest(const LaneState& lane, const CommandRow& command) const {
  return decode_sender(
      rows_.latest(lane, {DeviceRowKind::sender, name_in(command.device, command.id)}));
}

void CommandSenders::put(LaneState& lane, const CommandRow& command, const CommandSender& sender,
                         UnitDraft& unit) {
  if (sender.name.empty()) return;
  rows_.put(lane, {DeviceRowKind::sender, name_in(command.device, command.id)},
            storage::encode_row(sender), unit);
  if (sender.is_limited) charge(command, sender);
}

void CommandSenders::erase(LaneState& lane, const CommandRow& command, UnitDraft& unit) {
  if (find_sender_row(lane, command) == nullptr) return;
  rows_.put(lane, {DeviceRowKind::sender, name_in(command.device, command.id)}, {}, unit);
  forget(command);
}

CommandSenders::Account& CommandSenders::charge(const CommandRow& command,
                                                const CommandSender& sender) {
  Account& account = accounts_.of(command.device)[{command.device, sender.token_id}];
  account.sender = sender;
  const std::size_t size = memory_of(command);
  account.bytes = account.bytes + size - std::exchange(account.sizes[command.id], size);
  if (has_ended(state_of(command))) {
    account.open.erase(command.id);
    account.deferred.erase({command.created_at, command.id});
  } else {
    account.open.insert(command.id);
  }
  return account;
}

void CommandSenders::note(const LaneState& lane, const CommandRow& command) {
  const CommandSender sender = find(lane, command);
  if (sender.is_limited && !charge(command, sender).open.empty()) watch(sender);
}

void CommandSenders::forget(const CommandRow& command) {
  Accounts& accounts = accounts_.of(command.device);
  for (auto at = accounts.lower_bound({command.device, {}});
       at != accounts.end() && at->first.first == command.device; ++at) {
    Account& account = at->second;
    const auto size = account.sizes.find(command.id);
    if (size == account.sizes.end()) continue;
    account.bytes -= size->second;
    account.sizes.erase(size);
    account.open.erase(command.id);
    if (account.sizes.empty()) accounts.erase(at);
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
    for (const Bytes& id : account.open) usage.open_bytes += account.sizes.at(id);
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

void CommandSenders::watch(const CommandSender& sender) {
  const Right right = right_of(sender);
  if (right == Right::unknown) awaits_tokens_ = true;
  if (right == Right::revoked) decide_at_ = 0;
  if (sender.ends_at != 0) decide_at_ = std::min(decide_at_, sender.ends_at);
}

bool CommandSenders::is_confirmed(const LaneState& lane, const CommandRow& command) const {
  return right_of(find(lane, command)) == Right::valid;
}

void CommandSenders::defer(const LaneState& lane, const CommandRow& command) {
  const CommandSender sender = find(lane, command);
  charge(command, sender).deferred.emplace(command.created_at, command.id);
  watch(sender);
}

void CommandSenders::decide_account(LaneState& lane, BytesView device, Account& account,
                                    std::vector<Decision>& decisions) {
  const Right right = right_of(account.sender);
  const auto add = [&](const Bytes& id) {
    const CommandRow* const command = lane.ledger().find(device, id);
    if (command != nullptr) decisions.push_back({&lane, command, right});
  };
  if (right == Right::valid) {
    for (const auto& [created_at, id] : std::exchange(account.deferred, {})) add(id);
  } else if (right != Right::unknown) {
    std::ranges::for_each(account.open, add);
  }
  watch(account.sender);  // An ended token's commands stay due until their end is committed.
}

std::vector<CommandSenders::Decision> CommandSenders::decide() {
  std::vector<Decision> decisions;
  if (context_.wall < decide_at_) return decisions;
  decide_at_ = never;
  context_.each_lane([&](LaneState& lane) {
    for (auto& [key, account] : accounts_[lane.lane()]) {
      if (account.open.empty()) continue;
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
