// test/broker/session/command/command_gate_test.cpp
//
// Goal: decide() gives the verdicts of its table. Method: each situation for each purpose.

#include "broker/session/command/command_gate.hpp"

#include <catch2/catch.hpp>

namespace naru::broker::command_gate_test {
namespace {

constexpr StoreMillis expiry = 1'000;

Bytes word_of(const CommandVerdict& decided) {
  constexpr std::array reasons = {"ready",   "ended",  "clock", "restore", "pause",
                                  "overdue", "sender", "waits", "guard",   "unheard"};
  if (const auto* const end = std::get_if<verdict::End>(&decided)) return Bytes{name(end->state)};
  const auto* const wait = std::get_if<verdict::Wait>(&decided);
  return wait != nullptr ? reasons.at(static_cast<std::size_t>(wait->reason)) : "send";
}

// Returns the verdicts for preview, delivery, repeat, started_job and reported_job.
Bytes verdicts(CommandState state, const CommandFacts& facts = {}) {
  CommandRow command;
  command.expires_at = expiry;
  command.steps = {{state, 0}};
  Bytes words;
  using enum CommandPurpose;
  for (const CommandPurpose purpose : {preview, delivery, repeat, started_job, reported_job})
    words += (words.empty() ? "" : " ") + word_of(decide(command, facts, purpose));
  return words;
}

CommandFacts guarded(const char* failure, bool waits) {
  return {.guard = CommandGuard{"speed = 0", 0, waits},
          .check_guard = [failure](const CommandGuard&) { return Bytes{failure}; }};
}

}  // namespace

TEST_CASE("The gate decides by the state, the time and the holds", "[command_gate]") {
  using enum CommandState;
  CHECK(verdicts(queued, {.now = expiry - 1}) == "ready send send send send");
  CHECK(verdicts(queued, {.now = expiry}) == "expired expired expired expired expired");
  CHECK(verdicts(running, {.now = expiry}) == "overdue overdue overdue send send");
  CHECK(verdicts(queued, {expiry, CommandHold::clock}) == "clock clock clock clock clock");
  CHECK(verdicts(sent, {0, CommandHold::restore}) == "restore restore restore restore restore");
  CHECK(verdicts(queued, {0, CommandHold::pause}) == "pause pause pause pause pause");
  CHECK(verdicts(cancelled) == "ended ended ended ended ended");
  CHECK(verdicts(succeeded) == "ended ended ended ended send");
  CHECK(verdicts(rejected) == "ended ended ended ended send");
  CHECK(verdicts(rejected, guarded("", false)) == "ended ended ended ended ended");
}

TEST_CASE("The gate decides by the sender, and then by the guard", "[command_gate]") {
  using enum CommandState;
  CHECK(verdicts(queued, guarded("", true)) == "ready send send send send");
  CHECK(verdicts(queued, guarded("moves", false)) == "ready rejected guard guard send");
  CHECK(verdicts(queued, guarded("moves", true)) == "waits waits guard guard send");
  CHECK(verdicts(running, guarded("moves", true)) == "ready waits guard guard send");
  CommandFacts unconfirmed = guarded("moves", false);
  unconfirmed.is_sender_confirmed = false;
  CHECK(verdicts(queued, unconfirmed) == "sender sender sender sender send");
}

TEST_CASE("A command waits for an unheard device until it is delivered", "[command_gate]") {
  using enum CommandState;
  CHECK(verdicts(sent, {.is_unheard = true}) == "unheard unheard send send send");
  CHECK(verdicts(delivered, {.is_unheard = true}) == "ready send send send send");
  CommandFacts moving = guarded("moves", false);
  moving.is_unheard = true;
  CHECK(verdicts(queued, moving) == "unheard rejected guard guard send");
}

}  // namespace naru::broker::command_gate_test
