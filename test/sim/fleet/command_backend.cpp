// test/sim/fleet/command_backend.cpp
#include "test/sim/fleet/command_backend.hpp"

#include "broker/text/json/json_object_writer.hpp"

namespace naru::test {
namespace {

// The pause grows quickly, so that an outage of hours takes few requests.
WallMillis longer_pause(WallMillis pause) { return std::min(pause * 8, 6 * hour_ms); }

bool is_unanswered(const Reply& reply) { return reply.status == 0 || reply.status >= 500; }

Bytes commands_path(const SentCommand& command) {
  return "/v1/devices/" + command.target.id + "/commands";
}

Bytes request_body_of(const SentCommand& command) {
  broker::JsonObjectWriter body;
  body.text("id", command.id);
  body.text("name", "act");
  body.number("expires_s", command.lifetime / 1'000);
  if (command.has_group) body.text("group", "doors");
  if (!command.guard) return body.finish();
  broker::JsonObjectWriter guard;
  guard.text("condition", command.guard->wants_stop ? "speed = 0" : "speed > 0");
  if (command.guard->max_age_s == 0) {
    guard.raw("any_age", "true");
  } else if (command.guard->names_age) {
    guard.number("max_age_s", command.guard->max_age_s);
  }
  if (command.guard->waits) guard.raw("wait", "true");
  if (command.guard->for_s != 0) guard.number("for_s", command.guard->for_s);
  body.raw("guard", guard.finish());
  return body.finish();
}

bool shares_group(const SentCommand& a, const SentCommand& b) {
  return &a != &b && &a.target == &b.target && a.has_group && b.has_group;
}

}  // namespace

CommandBackend::CommandBackend(CommandBook& book) : book_(book), world_(book.world) {
  book_.on_replied = [this](SentCommand& command) { plan_read(command, first_pause); };
}

void CommandBackend::send(SentCommand& command) {
  command.posted_at = world_.wall();
  world_.count("commands");
  for (SentCommand& other : book_.commands) {
    if (!shares_group(command, other)) continue;
    other.may_be_superseded = true;
    if (other.confirmed_at == no_event) command.may_be_superseded = true;
  }
  post(command, first_pause);
}

void CommandBackend::post(SentCommand& command, WallMillis pause) {
  // The id makes a repeat harmless only while the ledger keeps the ended command.
  if (!command.receipts.empty() && world_.wall() > command.posted_at + day_ms) {
    command.settled_at = world_.wall();
    return;
  }
  const auto done = [this, &command, pause](const Reply& reply) {
    if (is_unanswered(reply))
      return book_.after(pause, [this, &command, pause] { post(command, longer_pause(pause)); });
    const std::optional<LedgerEntry> entry = LedgerEntry::parse(reply.body);
    if (!entry) return world_.fail(command.name() + " is refused: " + reply.body);
    on_stored(command, *entry);
  };
  world_.call("POST", commands_path(command), request_body_of(command), done);
}

void CommandBackend::on_stored(SentCommand& command, const LedgerEntry& entry) {
  const WallMillis now = world_.wall();
  command.confirmed_at = now;
  command.expires_by = now + command.lifetime;
  if (!world_.has("wrong-clock")) {
    if (entry.expires_at > command.expires_by)
      world_.fail(command.name() + " lasts until " + world_.time_text(entry.expires_at));
    command.expires_by = entry.expires_at;
  }
  // A mapping may have sent the older command, which then stays open: mappings.md.
  if (command.target.route != CommandTarget::Route::mapping) {
    for (SentCommand& older : book_.commands) {
      if (shares_group(command, older) && older.confirmed_at < command.posted_at)
        older.ended_at = std::min(older.ended_at, now);
    }
  }
  plan_read(command, 3'000);
  if (command.guard || command.lifetime < 2 * minute_ms) return;
  // The broker's timers run only in steps, so the world must have one before the check.
  const WallMillis last_chance = command.posted_at + command.lifetime - 10'000;
  book_.at(last_chance - 10'000, [] {});
  if (last_chance > now)
    book_.at(last_chance, [this, &command] { check_not_stuck(book_, command); });
}

void CommandBackend::cancel(SentCommand& command, WallMillis pause) {
  command.may_be_cancelled = true;
  const auto done = [this, &command, pause, asked_at = world_.wall()](const Reply& reply) {
    if (is_unanswered(reply))
      return book_.after(pause, [this, &command, pause] { cancel(command, longer_pause(pause)); });
    // After an erasure or a restore, a repeat of an unconfirmed POST creates the command anew.
    if (reply.status != 200 || command.confirmed_at > asked_at) return;
    world_.count("commands cancelled");
    take_answer(command, reply, asked_at);
    if (command.ended_at == no_event) world_.fail(command.name() + " is open after its DELETE");
  };
  world_.call("DELETE", commands_path(command) + '/' + command.id, {}, done);
}

void CommandBackend::plan_read(SentCommand& command, WallMillis pause) {
  if (command.confirmed_at == no_event) return;
  command.settled_at = no_event;
  book_.after(pause, [this, &command, pause, plan = ++command.reads] {
    if (plan == command.reads) read(command, pause);
  });
}

void CommandBackend::read(SentCommand& command, WallMillis pause) {
  const auto done = [this, &command, pause, plan = command.reads,
                     asked_at = world_.wall()](const Reply& reply) {
    if (plan != command.reads) return;
    if (!is_unanswered(reply) && !book_.may_be_stale(asked_at) &&
        take_answer(command, reply, asked_at)) {
      command.settled_at = world_.wall();
    } else {
      plan_read(command, std::min(pause * 30, day_ms));
    }
  };
  world_.call("GET", commands_path(command) + '/' + command.id, {}, done);
}

bool CommandBackend::take_answer(SentCommand& command, const Reply& reply, WallMillis asked_at) {
  const std::optional<LedgerEntry> entry = LedgerEntry::parse(reply.body);
  if (!entry && reply.status != 404) world_.fail(command.name() + " is unreadable: " + reply.body);
  const bool is_settled = check_ledger(book_, command, entry, asked_at);
  command.read_at = asked_at;
  if (!entry || !broker::has_ended(entry->state)) return is_settled;
  if (!command.ending && command.guard && command.receipts.empty() &&
      entry->state == CommandState::rejected)
    world_.count("guarded commands refused");
  if (entry->late_state) world_.count("replies after a withdrawal");
  if (command.replied_at != no_event && entry->has_own_result &&
      entry->late_state.value_or(entry->state) == command.replies.back())
    check_event(book_, command);
  command.ending = entry->state;
  command.ended_at = std::min(command.ended_at, world_.wall());
  return is_settled;
}

void CommandBackend::step() {
  for (; restores_ < world_.events.restores.size(); ++restores_) {
    const WallMillis backup_at = world_.events.restores[restores_].backup_at;
    for (SentCommand& command : book_.commands) {
      if (std::max(command.ended_at, command.settled_at) < backup_at) continue;
      command.ending.reset();
      if (command.ended_at >= backup_at) command.ended_at = no_event;
      plan_read(command, minute_ms);
    }
  }
}

const SentCommand* CommandBackend::find_unsettled() const {
  const auto found = std::ranges::find(book_.commands, no_event, &SentCommand::settled_at);
  return found == book_.commands.end() ? nullptr : &*found;
}

}  // namespace naru::test
