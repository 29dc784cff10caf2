// test/sim/fleet/command_backend.hpp
//
// CommandBackend sends, cancels and reads commands through the API, and writes the answers into the
// book. It repeats a request until it has an answer, and reads a command until that has ended.
#pragma once

#include "test/sim/fleet/command_checks.hpp"

namespace naru::test {

class CommandBackend {
 public:
  explicit CommandBackend(CommandBook& book);

  // REQUIRES: the command is in the book.
  void send(SentCommand& command);
  void cancel(SentCommand& command, WallMillis pause = first_pause);
  // Reads the commands again whose ending a restore has undone.
  void step();
  // Returns a command that has not ended yet, or null.
  const SentCommand* find_unsettled() const;

 private:
  static constexpr WallMillis first_pause = 500;

  void post(SentCommand& command, WallMillis pause);
  void on_stored(SentCommand& command, const LedgerEntry& entry);
  void plan_read(SentCommand& command, WallMillis pause);
  void read(SentCommand& command, WallMillis pause);
  // Returns true if the command is settled.
  bool take_answer(SentCommand& command, const Reply& reply, WallMillis asked_at);

  CommandBook& book_;
  World& world_;
  std::size_t restores_ = 0;
};

}  // namespace naru::test
