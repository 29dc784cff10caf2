// broker/session/command/command_guard.hpp
//
// A guard as the ledger stores it. StateCondition evaluates it.
//
// No IO. Values.
#pragma once

#include <cstdint>

#include "storage/base/bytes.hpp"

namespace naru::broker {

// A command's guard. Its fields are a stored format.
struct CommandGuard {
  Bytes condition;
  std::uint64_t max_age_s = 0;  // Of the values that the condition reads; 0 for no limit.
  // Set if the command stays queued until the guard holds. Stored as the kind of the row.
  bool waits = false;
  // For how long the condition must have held; 0 if a moment is enough. See TimedGuard.
  std::uint64_t for_s = 0;

  bool operator==(const CommandGuard&) const = default;
  template <class Archive>
  void fields(Archive& a) {
    a(condition, max_age_s);
  }
};

// The stored form of a guard with `for_s`, which always waits.
struct TimedGuard {
  CommandGuard guard;

  template <class Archive>
  void fields(Archive& a) {
    a(guard, guard.for_s);
  }
};

}  // namespace naru::broker
