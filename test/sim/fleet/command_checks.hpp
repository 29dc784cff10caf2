// test/sim/fleet/command_checks.hpp
//
// The checkers of the promise about commands. No command reaches a device after it was cancelled,
// held or expired, beyond its time in transit, or while the car's true state fails its guard within
// the promised age. Each command ends, and the ledger and the events agree with what the device
// did.
//
// They report through World::fail().
#pragma once

#include "test/sim/fleet/command_book.hpp"

namespace naru::test {

// A command as the API has shown it.
struct LedgerEntry {
  // Returns nothing if the body is not a command.
  static std::optional<LedgerEntry> parse(BytesView body);

  CommandState state = CommandState::queued;
  std::vector<CommandState> states;
  WallMillis expires_at = 0;
  bool has_reason = false;        // Its result is the broker's, as after a failed guard.
  bool has_own_result = false;    // Its result is what its device replies to it.
  bool has_other_result = false;  // Its result is what its device replies to another command.
  std::optional<CommandState> late_state;  // The reply that its result quotes.
};

// The command reaches its device now. Call this before the book has that receipt.
void check_receipt(const CommandBook& book, const SentCommand& command);
// The command is about to expire. It must have reached a device that could have got it.
void check_not_stuck(const CommandBook& book, const SentCommand& command);
// Checks the answer to a request that began at `asked_at`. `entry` is empty after 404. Returns true
// if the command has ended and the ledger has all that the device has replied so far.
bool check_ledger(const CommandBook& book, const SentCommand& command,
                  const std::optional<LedgerEntry>& entry, WallMillis asked_at);
// The ledger has the device's final reply. Reads the stream `commands`, which must have it too.
void check_event(const CommandBook& book, const SentCommand& command);

}  // namespace naru::test
