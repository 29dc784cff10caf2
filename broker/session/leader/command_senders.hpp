// broker/session/leader/command_senders.hpp
//
// CommandSenders stores the sender of each command, and applies two rules to the tokens that are
// limited to command names. An MQTT sender counts as such a token, with its grants as its validity:
//
//   - A command reaches its device only while this node knows that the token is valid. It is
//     deferred while the node does not know, and ends when the token has ended. Every leader
//     derives this from the record set, so no revocation has to reach a lane.
//   - Each token has an account of its own for each device, which no other caller's limits include.
//
// No IO. Used on one shard. Owned by LaneCommands. Bounded by the open commands.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "broker/session/command/command_sender.hpp"
#include "broker/session/leader/device_rows.hpp"

namespace naru::broker {

class Publisher;

class CommandSenders {
 public:
  enum class Right : std::uint8_t {
    valid,
    unknown,  // The node's copy of the tokens is missing, or may be out of date.
    revoked,
    expired,
  };
  // A committed, open command that must end, or that is valid and no longer deferred.
  struct Decision {
    LaneState* lane = nullptr;
    const CommandRow* command = nullptr;
    Right right = Right::valid;
  };
  using Usage = Ledger::Usage;

  CommandSenders(LaneContext& context, DeviceRows& rows, const Publisher& publisher)
      : context_(context), rows_(rows), publisher_(publisher) {}

  // Reads what is committed. The name is empty if the command has no stored sender.
  static CommandSender find(const LaneState& lane, const CommandRow& command);
  // The same, with the changes that are not committed yet.
  CommandSender latest(const LaneState& lane, const CommandRow& command) const;
  void put(LaneState& lane, const CommandRow& command, const CommandSender& sender,
           UnitDraft& unit);
  void put_mqtt(LaneState& lane, const CommandRow& command, const MqttSender& sender,
                UnitDraft& unit);
  void erase(LaneState& lane, const CommandRow& command, UnitDraft& unit);

  // Keeps the accounts current. Call note() for each committed or inherited command, and forget()
  // for a new command whose commit has failed.
  void note(const LaneState& lane, const CommandRow& command);
  void forget(const CommandRow& command);
  // Returns the usage of one limited token, or of all of them if `token_id` is empty.
  Usage usage_of(BytesView device, BytesView token_id) const;

  void use_tokens(LimitedTokens tokens);
  Right right_of(const CommandSender& sender) const;  // REQUIRES: it is not an MQTT sender.
  Right right_of(const CommandSender& sender, const CommandRow& command) const;
  // Returns false if the command must not be delivered now.
  bool is_confirmed(const LaneState& lane, const CommandRow& command) const;
  // Call when that has kept an open command from its device. decide() returns it later.
  void defer(const LaneState& lane, const CommandRow& command);
  // Returns the decisions that are due, each device's releases in the order of creation. Call it
  // regularly, and act on the result before the ledger changes.
  std::vector<Decision> decide();

 private:
  static constexpr WallMillis never = ~WallMillis{0};

  struct Account {
    CommandSender sender;
    std::map<Bytes, std::size_t> open;  // The size of each open command, by its id. Never empty.
    std::size_t bytes = 0;              // The sum of those sizes.
    std::set<std::pair<WallMillis, Bytes>> deferred;  // Time of creation and id.
  };
  using Accounts = std::map<std::pair<Bytes, Bytes>, Account>;  // By device and token id.

  Account& charge(const CommandRow& command, const CommandSender& sender);
  // Arranges for decide() to check the accounts when this sender's right can have changed.
  void watch(const CommandSender& sender, Right right);
  void decide_account(LaneState& lane, BytesView device, Account& account,
                      std::vector<Decision>& decisions);

  LaneContext& context_;
  DeviceRows& rows_;
  const Publisher& publisher_;  // It knows the users.
  LimitedTokens tokens_;
  std::shared_ptr<const CommandGrants> decided_grants_;  // Those of the last decide().
  LaneLocal<Accounts> accounts_{context_.leading};
  WallMillis decide_at_ = never;
  bool awaits_tokens_ = false;  // Set when a right was unknown; cleared by use_tokens().
};

}  // namespace naru::broker
