// broker/api/commands/sent_commands.hpp
//
// Cancels the open commands and campaigns of one sender, for DELETE /v1/commands and for the
// revocation of a token.
//
// A coroutine on shard 0 of the node that leads the record set.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/services/commands/sender_calls.hpp"

namespace naru::broker {

enum class SenderRollouts : std::uint8_t { cancel, pause };

struct SenderCancellation {
  std::uint64_t commands = 0;
  std::uint64_t campaigns = 0;
  std::uint64_t left = 0;             // Commands that can no longer be withdrawn.
  std::uint64_t paused_rollouts = 0;  // With those that were paused before.
  bool is_complete = false;           // Set if every cancellation and pause is committed.

  Json to_json() const;  // Without `paused_rollouts`.
};
// Takes up to 20 s, and continues if the caller disconnects. It does not wait that long for a lane
// whose leader is unreachable. A rollout that a restore holds cannot pause, and is cancelled.
awaitable<SenderCancellation> cancel_work_of(Call call, SenderFilter sender,
                                             SenderRollouts rollouts);

}  // namespace naru::broker
