// broker/api/cluster/balance_step.hpp
//
// One node's part in a run of POST /v1/balance: it counts its clients, or disconnects some.
//
// Coroutines on shard 0.
#pragma once

#include "broker/calls/call.hpp"
#include "broker/calls/member_facts.hpp"
#include "broker/calls/wire_fields.hpp"
#include "broker/session/front/client_moves.hpp"

namespace naru::broker {

struct BalanceStep {
  std::uint64_t run = 0;         // 0 for a dry run, which takes no lease.
  std::uint16_t from = 0;        // The member that carries out the run.
  std::uint64_t disconnect = 0;  // The node counts its clients only if this is 0.
  bool is_last = false;          // Releases the lease, and does nothing else.
  // Checksums of the moved clients that this node has not been told of yet.
  std::vector<std::uint32_t> moved{};
  NARU_WIRE_FIELDS(BalanceStep, run, from, disconnect, is_last, moved)
};

struct BalanceAnswer {
  ClientCounts counts() const { return {connections, movable, returned}; }

  // Its number is on the wire.
  enum class State : std::uint8_t { accepting, not_accepting, unreachable, in_other_run };
  State state = State::unreachable;
  std::uint64_t connections = 0, movable = 0, returned = 0;  // See ClientCounts.
  std::vector<std::uint32_t> disconnected{};                 // The checksum of each client.
  std::uint16_t other_run_from = 0;  // With in_other_run: the member that carries it out.
  NARU_WIRE_FIELDS(BalanceAnswer, state, connections, movable, returned, disconnected,
                   other_run_from)
};

struct StepBalance {
  using Request = BalanceStep;
  using Reply = BalanceAnswer;
  static awaitable<Served<Reply>> serve(Call call, Request step);
  static HttpRequest to_request(const Request& step);
};

// Carries out the step on that member, which can be this node.
awaitable<BalanceAnswer> run_balance_step(Control* control, MemberFacts member, BalanceStep step);

}  // namespace naru::broker
