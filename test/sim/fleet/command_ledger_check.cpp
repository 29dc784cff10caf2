// test/sim/fleet/command_ledger_check.cpp
//
// Whether the ledger and the events agree with what the backend asked and the device did.
#include <nlohmann/json.hpp>

#include "broker/net/http/json_text.hpp"
#include "test/sim/fleet/command_checks.hpp"
#include "test/sim/fleet/stream_reading.hpp"

namespace naru::test {
namespace {

constexpr WallMillis ledger_retention = 7 * day_ms;  // The default of command_retention.
// By then, every client and bridge has reconnected and sent its backlog.
constexpr WallMillis backlog_time_max = 12 * hour_ms;

bool has_state(const std::vector<CommandState>& states, CommandState state) {
  return std::ranges::find(states, state) != states.end();
}

// Returns true if this state has a cause in what the backend asked or the device did.
bool has_cause(const CommandBook& book, const SentCommand& command, const LedgerEntry& entry,
               CommandState state) {
  using enum CommandState;
  using Route = CommandTarget::Route;
  const Route route = command.target.route;
  const TimeSpan life{command.posted_at, book.world.wall()};
  const auto is_in_life = [life](TimeSpan request) { return request.overlaps(life); };
  switch (state) {
    case queued:
    case sent: return true;
    // A job has these two states before its document arrives: from-aws-iot.md, "Job states".
    case delivered: return route == Route::jobs || !command.receipts.empty();
    case running:
      return has_state(command.replies, state) ||
             std::ranges::any_of(command.target.start_requests, is_in_life);
    case accepted:
    case succeeded:
    case failed: return has_state(command.replies, state);
    case rejected:
      // commands.md: a guard's rejection stays in `states` when a reply replaces it.
      return has_state(command.replies, state) || command.guard ||
             (route == Route::mapping && entry.has_reason);
    case expired:
      // The next command ends a mapped one (mappings.md), and a wrong clock can shorten a lifetime
      // (clocks.md).
      return life.to >= life.from + command.lifetime || book.world.has("wrong-clock") ||
             (route == Route::mapping && has_state(entry.states, sent));
    case cancelled:
      return command.may_be_cancelled || book.may_be_erased(command) ||
             std::ranges::any_of(book.clearings, is_in_life);
    case superseded: return command.may_be_superseded;
  }
  return false;
}

// Returns true if the entry has the device's final reply, as far as "Late changes of state" and
// mappings.md promises that.
bool shows_reply(const CommandBook& book, const SentCommand& command, const LedgerEntry& entry) {
  const CommandState reply = command.replies.back();
  const bool may_lack_result = book.may_be_erased(command);
  if (entry.state == CommandState::cancelled || entry.state == CommandState::superseded)
    return entry.late_state == reply || may_lack_result;
  if (entry.state == CommandState::expired)
    return command.target.route == CommandTarget::Route::mapping;
  return entry.state == reply && (entry.has_own_result || may_lack_result);
}

// Returns true if the ledger must have the device's final reply by this time.
bool is_reply_due(const CommandBook& book, const SentCommand& command, WallMillis time) {
  if (command.target.route != CommandTarget::Route::bridge) return command.replied_at < time;
  return book.calm_at != no_event &&
         std::max(book.calm_at, command.replied_at) + backlog_time_max < time;
}

// Returns true if the device has replied, and nothing documented can have lost that reply.
bool has_lasting_reply(const CommandBook& book, const SentCommand& command) {
  if (command.replied_at == no_event) return false;
  if (command.target.route != CommandTarget::Route::bridge)
    return !book.is_undone({command.receipts.front(), command.replied_at});
  // A full queue on the Pi drops replies as it drops reports: limits.md.
  if (book.world.has("pi-queue-limit")) return false;
  // What the centre rejects becomes a dead letter on the Pi: pi-in-a-car.md, "Reports".
  return !book.is_undone({command.receipts.front(), no_event}) && !book.world.has("full-disks") &&
         !book.world.has("refusals");
}

void check_gone(const CommandBook& book, const SentCommand& command) {
  const WallMillis kept_until = command.posted_at + std::max(ledger_retention, command.lifetime);
  if (book.world.wall() < kept_until && !book.may_be_erased(command) &&
      !book.is_undone({command.posted_at, command.confirmed_at}))
    book.world.fail(command.name() + " is not in the ledger");
}

}  // namespace

std::optional<LedgerEntry> LedgerEntry::parse(BytesView body) {
  const auto json = broker::parse_json(body);
  if (!json || !json->contains("states")) return std::nullopt;
  const auto state_in = [](const broker::Json& object) {
    return broker::command_state(object.value("state", ""));
  };
  LedgerEntry entry;
  for (const broker::Json& step : json->at("states")) {
    entry.state = state_in(step).value_or(entry.state);
    entry.states.push_back(entry.state);
  }
  if (state_in(*json) != entry.state) return std::nullopt;
  entry.expires_at = json->at("expires_at").get<WallMillis>();
  if (const broker::Json& result = json->at("result"); result.is_object()) {
    entry.has_reason = result.contains("reason");
    if (result.contains("reported_at")) entry.late_state = state_in(result);
    const broker::Json replied = entry.late_state ? result.value("result", result) : result;
    entry.has_own_result = replied.value("of", "") == json->value("id", "");
    entry.has_other_result = replied.contains("of") && !entry.has_own_result;
  }
  return entry;
}

bool check_ledger(const CommandBook& book, const SentCommand& command,
                  const std::optional<LedgerEntry>& entry, WallMillis asked_at) {
  using broker::has_ended, broker::name;
  if (!entry) return check_gone(book, command), true;
  const auto fail = [&](const std::string& why) {
    book.world.fail(command.name() + " is " + std::string{name(entry->state)} + ", but " + why);
  };
  for (const CommandState state : entry->states) {
    if (!has_cause(book, command, *entry, state))
      fail("nothing has caused its state " + std::string{name(state)});
  }
  if (entry->has_other_result) fail("the answer to another command has decided it");
  if (command.ended_at < asked_at) {
    // Only a device's reply can follow a final state.
    const bool is_kept =
        !command.ending || command.ending == entry->state ||
        (has_state(entry->states, *command.ending) && has_state(command.replies, entry->state));
    if (!has_ended(entry->state) || !is_kept)
      fail("it had another final state at " + book.world.time_text(command.ended_at));
  }
  // A command on which its device works gets one more day: commands.md. The timer can run
  // in the very step of a read, so it must have been due at the previous one.
  if (!has_ended(entry->state) && book.calm_at != no_event &&
      std::max(command.expires_by + day_ms, book.calm_at) + hour_ms < command.read_at)
    fail("it expired at " + book.world.time_text(command.expires_by));
  if (!has_lasting_reply(book, command) || shows_reply(book, command, *entry))
    return has_ended(entry->state);
  if (is_reply_due(book, command, asked_at)) {
    fail("its device replied " + std::string{name(command.replies.back())} + " at " +
         book.world.time_text(command.replied_at));
  }
  return false;
}

void check_event(const CommandBook& book, const SentCommand& command) {
  read_stream(book.world, "commands", [&book, &command](const StreamReading& reading) {
    World& world = book.world;
    const TimeSpan time{command.receipts.front(), world.wall()};
    const bool may_have_expired = time.from + day_ms < time.to;
    if (!reading.is_complete || book.may_be_stale(reading.asked_at) || may_have_expired ||
        book.is_undone(time) || book.may_be_erased(command))
      return;
    const Bytes reply{broker::name(command.replies.back())};
    const auto tells_reply = [&](const ReadRecord& record) {
      if (record.key != command.target.id) return false;
      const auto event = nlohmann::json::parse(record.payload);
      const auto result = event.value("result", nlohmann::json{});
      if (event.at("id") != command.id || !result.is_object()) return false;
      const nlohmann::json& told = result.contains("reported_at") ? result : event;
      return told.at("state") == reply && told.contains("result") &&
             told.at("result").contains("of");
    };
    world.count("events of replies checked");
    if (std::ranges::none_of(reading.records, tells_reply))
      world.fail(command.name() + " has no event for the reply " + reply);
  });
}

}  // namespace naru::test
