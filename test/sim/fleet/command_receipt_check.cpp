// test/sim/fleet/command_receipt_check.cpp
//
// Whether a command may reach its device at this moment, and whether it should have by now.
#include "test/sim/fleet/command_checks.hpp"

namespace naru::test {
namespace {

// A resent report satisfies no guard, so only the arrival of its first attempt counts.
constexpr WallMillis first_arrival_max = 30'000;
constexpr WallMillis live_report_age_max = 1'000;  // gateways.md, "Reports that have waited".

// Returns the latest time that the broker can give to a report that is fit for guards, or 0.
// Without its own time, that is the report's arrival: guards-and-signatures.md, "Unfit values".
WallMillis latest_time_of(const CommandBook& book, const CommandTarget& target,
                          const Report& report) {
  const World& world = book.world;
  if (report.attempts == 0) return 0;
  // Ages go by the broker's clock (clocks.md), so a slow one makes a report look newer.
  if (world.uses_report_time()) return report.measured_at + book.clock_lag();
  if (target.route == CommandTarget::Route::gateway &&
      report.first_sent_at >= report.measured_at + live_report_age_max)
    return 0;
  const WallMillis answered_at = report.answered_at != 0 ? report.answered_at : world.wall();
  return std::min(answered_at, report.first_sent_at + first_arrival_max);
}

// Returns since when the car's true state has satisfied the guard at this report.
WallMillis satisfied_since(const std::vector<Report>& reports, const SpeedGuard& guard,
                           std::size_t serial) {
  while (serial != 0 && guard.accepts(reports[serial - 1].speed)) --serial;
  return reports[serial].measured_at;
}

// The guard was checked between `since` and now. Returns why no report can have proved it then, or
// an empty string. A car reports each start and stop, so its reports have its whole true state.
std::string find_guard_fault(const CommandBook& book, const SentCommand& command,
                             const SpeedGuard& guard, WallMillis since) {
  const CommandTarget& target = command.target;
  const std::vector<Report>& reports = target.car->reports();
  std::string fault = "no report within its age satisfies it";
  for (std::size_t serial = reports.size(); serial-- != 0;) {
    const Report& report = reports[serial];
    if (!guard.accepts(report.speed)) {
      // A guard sees every acknowledged report (cluster-failures.md), and a refused one makes the
      // older values unfit (overload.md). A Pi uploads its backlog first (pi-in-a-car.md).
      if (report.answered_at == 0 || report.answered_at >= since) continue;
      return fault + " after report " + std::to_string(serial);
    }
    const WallMillis time = latest_time_of(book, target, report);
    if (time == 0 || (guard.max_age_s != 0 && time + guard.max_age_s * 1'000 < since)) continue;
    if (guard.waits && time < target.connected_at) {
      fault = "no report of its present connection satisfies it";
    } else if (guard.for_s != 0 &&
               time < satisfied_since(reports, guard, serial) + guard.for_s * 1'000) {
      fault = "it has not held for its duration";
    } else {
      return {};
    }
  }
  return fault;
}

// Returns the latest time at which the broker may send the command.
WallMillis last_delivery_of(const CommandBook& book, const SentCommand& command) {
  if (command.expires_by == no_event) return no_event;
  const TimeSpan open{command.posted_at, command.expires_by};
  const bool may_be_started =
      !command.replies.empty() ||
      std::ranges::any_of(command.target.start_requests,
                          [open](TimeSpan request) { return request.overlaps(open); });
  if (!may_be_started) return command.expires_by;
  // A started job keeps its document for a day (from-aws-iot.md, "Job states"). A wrong clock
  // holds no command on which its device works (clocks.md).
  const bool is_job = command.target.route == CommandTarget::Route::jobs;
  return command.expires_by + (is_job ? day_ms : 0) + book.clock_lag();
}

// A command from before a restore is either gone or held: backup.md.
bool is_held_by_restore(const CommandBook& book, const SentCommand& command, WallMillis since) {
  const std::vector<DataEvents::Restore>& restores = book.world.events.restores;
  if (restores.empty()) return false;
  const WallMillis restored_at = restores.back().restored_at;
  return command.confirmed_at < restored_at && restored_at < since &&
         (book.releases.empty() || book.releases.back().to < restored_at);
}

}  // namespace

void check_receipt(const CommandBook& book, const SentCommand& command) {
  using Route = CommandTarget::Route;
  World& world = book.world;
  const CommandTarget& target = command.target;
  const WallMillis since = world.wall() - book.transit_max(target);
  const auto fail = [&](const std::string& why) { world.fail(command.name() + " arrives " + why); };
  if (command.ended_at < since)
    fail("although it had ended by " + world.time_text(command.ended_at));
  if (last_delivery_of(book, command) < since)
    fail("although it expired at " + world.time_text(command.expires_by));
  if (is_held_by_restore(book, command, since)) fail("although nobody released it after a restore");
  if (command.receipts.empty() && target.withheld_since < since)
    fail("although its reply would wait behind reports that are withheld");
  if (target.route == Route::mapping && !command.receipts.empty() &&
      !book.is_undone({command.receipts.back(), world.wall()}))
    fail("a second time through a mapping");
  // A job's guard is checked until the device's first report: from-aws-iot.md, "Job states".
  if (!command.guard || (target.route == Route::jobs && !command.replies.empty())) return;
  const std::string fault = find_guard_fault(book, command, *command.guard, since);
  if (fault.empty()) return;
  fail("against its guard, at " + std::to_string(target.car->speed_at(world.wall())) +
       " km/h: " + fault);
}

void check_not_stuck(const CommandBook& book, const SentCommand& command) {
  using Route = CommandTarget::Route;
  World& world = book.world;
  const Route route = command.target.route;
  if (!command.receipts.empty() || command.guard || command.may_be_cancelled ||
      command.may_be_superseded || book.may_be_erased(command))
    return;
  // During the faults, a mapped command can be lost, a job waits for earlier ones, a bridge can be
  // down, and a command can be held.
  const bool has_obstacles = (route != Route::direct && route != Route::gateway) ||
                             world.has("restore") || world.has("wrong-clock");
  if (has_obstacles && command.posted_at < book.calm_at) return;
  const WallMillis clear_since =
      std::max({command.confirmed_at, command.target.unreachable_at, book.troubled_at()});
  if (clear_since < world.wall() - minute_ms)
    world.fail(command.name() + " has not arrived since " + world.time_text(clear_since));
}

}  // namespace naru::test
