// broker/session/command/command_gate.hpp
//
// decide() says whether a command may reach its device now. Every exit of a command asks it, and
// builds the device's bytes from the Send that only decide() can make.
//
// The first row that applies gives the verdict:
//
//   the command                  preview   delivery  repeat    started_job  reported_job
//   has ended                    Wait      Wait      Wait      Wait         Send if by its device
//   is held                      Wait      Wait      Wait      Wait         Wait
//   is due to expire             End       End       End       End          End
//   is paused                    Wait      Wait      Wait      Wait         Wait
//   runs beyond its expiry       Wait      Wait      Wait      -            -
//   has an unconfirmed sender    Wait*     Wait      Wait      Wait         -
//   has a waiting guard, failed  Wait*     Wait      Wait      Wait         -
//   has another guard, failed    -         End       Wait      Wait         -
//   has an unheard device        Wait**    Wait**    -         -            -
//   otherwise                    Wait      Send      Send      Send         Send
//
//   * Only until the device has reported on the command.
//   ** Only until the command is delivered.
//
// A pure function. Any thread. LaneCommands gathers the facts and applies the verdict.
#pragma once

#include <functional>
#include <optional>
#include <variant>

#include "broker/session/command/command_guard.hpp"
#include "broker/session/command/ledger.hpp"

namespace naru::broker {

enum class CommandPurpose : std::uint8_t {
  preview,       // Nothing is sent: the command takes a place in a queue or list, or is explained.
  delivery,      // The device is not known to have the command.
  repeat,        // The device has the command, and may have run it.
  started_job,   // The device fetches an AWS IoT job again, before its first report.
  reported_job,  // The same after that report.
};

// Why a command needs an operator's decision; see CommandHolds.
enum class CommandHold : std::uint8_t { none, clock, restore, pause };

struct CommandFacts {
  StoreMillis now = 0;
  CommandHold hold = CommandHold::none;
  bool is_sender_confirmed = true;  // Cleared if its token or grant has ended, or may have.
  std::optional<CommandGuard> guard{};
  // Returns why the guard does not hold now, or an empty string. Called at most once.
  std::function<Bytes(const CommandGuard&)> check_guard{};
  bool is_unheard = false;  // Set while the device could not reply; see UnheardDevices.
};

namespace verdict {
class Send;
struct Wait {
  enum class Reason : std::uint8_t {
    device,  // The result of a preview that has found no obstacle.
    ended,
    clock,
    restore,
    pause,
    overdue,
    sender,
    waiting_guard,  // A change of the device's state can release the command.
    guard,          // The guard withholds a repeat.
    unheard,        // The device's reply would wait after its refused reports.
  };
  Reason reason = Reason::device;
  Bytes guard_failure{};
};
struct End {
  CommandState state = CommandState::expired;
  Bytes guard_failure{};  // Set if the state is `rejected`.
};
}  // namespace verdict

using CommandVerdict = std::variant<verdict::Send, verdict::Wait, verdict::End>;

// `command` must include the changes that are not committed yet.
CommandVerdict decide(const CommandRow& command, const CommandFacts& facts, CommandPurpose purpose);

// The permission to give a command to its device. It borrows the row, so use it at once.
class verdict::Send {
 public:
  const CommandRow& command() const { return *command_; }

 private:
  explicit Send(const CommandRow& command) : command_(&command) {}
  friend CommandVerdict broker::decide(const CommandRow&, const CommandFacts&, CommandPurpose);

  const CommandRow* command_;
};

// Returns true if the verdict is to wait for one of these reasons.
bool waits_for(const CommandVerdict& verdict, std::initializer_list<verdict::Wait::Reason> reasons);
// For the verdict of a preview: returns true if only the device is missing.
inline bool is_ready(const CommandVerdict& preview) {
  return waits_for(preview, {verdict::Wait::Reason::device});
}
std::optional<verdict::Send> send_of(const CommandVerdict& verdict);

}  // namespace naru::broker
