// broker/services/commands/sender_calls.hpp
//
// Finds and cancels the commands of one sender in the whole fleet. Each call scans the ledgers of
// all lanes, a few at a time.
//
// Coroutines on shard 0.
#pragma once

#include "broker/services/commands/command_calls.hpp"
#include "broker/session/command/command_sender.hpp"

namespace naru::broker {

struct SenderFilter {
  Bytes name;
  Bytes token_id;  // If it is empty, every token that has had this name matches.

  bool matches(const CommandSender& sender) const {
    return sender.name == name && (token_id.empty() || sender.token_id == token_id);
  }
};

struct SentQuery {
  SenderFilter sender;
  bool is_open_only = false;
  Bytes after;  // The `next` of the previous page, or empty.
  std::size_t limit = 0;
};
struct SentPage {
  std::vector<Bytes> commands;  // JSON, ordered by lane, device and id.
  Bytes next;                   // The device and id of the last command; empty on the last page.
};
// Returns nothing if a lane's leader did not respond.
awaitable<std::optional<SentPage>> list_sent_commands(Control* control, SentQuery query);

struct SentCounts {
  std::uint64_t open = 0;       // By what is committed, without `kept`.
  std::uint64_t cancelled = 0;  // Those of `open` whose cancellation this call has begun.
  std::uint64_t kept = 0;       // Commands that can no longer be withdrawn.
  bool is_complete = true;      // Cleared if a lane's leader did not respond.
};
// The commands of rollouts, which are neither counted nor cancelled.
struct SparedCommands {
  std::vector<Bytes> ids;
  // Set once the rollouts have paused their commands. Another command can have the same id.
  bool is_only_paused = false;
};
// With `cancels`, repeat the call until `open` is 0. The cancellations are then committed. A leader
// of release 0.5.0 spares nothing.
awaitable<SentCounts> count_sent_commands(Control* control, SenderFilter sender, bool cancels,
                                          SparedCommands spared = {});

// The call between nodes for both functions. The action decides which members are present.
struct VisitSent {
  static constexpr BytesView op = "sender";
  struct Request {
    Bytes action;  // "list", "count" or "cancel".
    Bytes name, token_id;
    // To list.
    std::optional<bool> open{};
    std::optional<Bytes> after{};
    std::optional<std::size_t> limit{};
    // To count or cancel. Release 0.5.0 knows neither.
    std::optional<std::vector<Bytes>> spared{};
    std::optional<bool> only_paused{};
    LaneList lanes{};
    NARU_WIRE_FIELDS(Request, action, name, token_id, open, after, limit, spared, only_paused,
                     lanes)
  };
  struct Reply {
    // Of a list: the position and the JSON of each command. `more` is present only if it is true.
    std::optional<std::vector<std::pair<Bytes, Bytes>>> commands{};
    std::optional<bool> more{};
    // Of the other actions.
    std::optional<std::uint64_t> open{}, cancelled{}, kept{};
    NARU_WIRE_FIELDS(Reply, commands, more, open, cancelled, kept)
  };
  static awaitable<Served<Reply>> serve(Call call, Request request);
};

}  // namespace naru::broker
