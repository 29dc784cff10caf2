// broker/api/cluster/balance_step.cpp
#include "broker/api/cluster/balance_step.hpp"

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/ask.hpp"
#include "broker/calls/peer_call.hpp"
#include "broker/shard/shard_core.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t balance_step_seconds = 5;

using Checksums = std::vector<std::uint32_t>;

// Clients that lose nothing go first.
awaitable<Checksums> disconnect_cheapest(Control* control, std::uint64_t count) {
  const StoreMillis since = control->balance_lease.began_at;
  const std::size_t first = control->balance_lease.next_shard++, shards = control->shards();
  Checksums done;
  for (std::size_t turn = 0; turn < 2 * shards && done.size() < count; ++turn) {
    const MoveCost cost = turn < shards ? MoveCost::nothing : MoveCost::live_messages;
    const auto left = static_cast<std::size_t>(count - done.size());
    Question<Checksums> question = [since, cost, left](ShardCore& core) {
      Checksums chosen;
      move_clients(core.front(), left, [&](const Connection& c) {
        const bool is_chosen = move_cost(c, core.settings().fleet, since) == cost;
        if (is_chosen) chosen.push_back(checksum_of_client(c));
        return is_chosen;
      });
      return chosen;
    };
    const auto shard = static_cast<std::uint16_t>((first + turn) % shards);
    const Checksums moved = co_await ask<Checksums>(control, shard, std::move(question));
    done.insert(done.end(), moved.begin(), moved.end());
  }
  co_return done;
}

awaitable<ClientCounts> count_own_clients(Control* control, StoreMillis since) {
  const std::shared_ptr<const MovedClients> moved = control->balance_lease.moved;
  ClientCounts counts;
  for (std::uint16_t shard = 0; shard < control->shards(); ++shard) {
    Question<ClientCounts> question = [since, moved, counts](ShardCore& core) {
      ClientCounts sum = counts;
      add_client_counts(core.front(), core.settings().fleet, since, *moved, sum);
      return sum;
    };
    counts = co_await ask<ClientCounts>(control, shard, std::move(question));
  }
  co_return counts;
}

void note_moved(BalanceLease& lease, const Checksums& moved) {
  if (moved.empty()) return;
  auto all = std::make_shared<MovedClients>(*lease.moved);
  all->insert(moved.begin(), moved.end());
  lease.moved = std::move(all);
}

}  // namespace

// NOLINTNEXTLINE(performance-unnecessary-value-param): a coroutine.
awaitable<Served<BalanceAnswer>> StepBalance::serve(Call call, BalanceStep step) {
  Control* const control = call.control;
  using State = BalanceAnswer::State;
  BalanceLease& lease = control->balance_lease;
  BalanceAnswer answer{accepts_clients(*control) ? State::accepting : State::not_accepting};
  if (step.is_last) {
    lease.release(step.run);
  } else if (step.run != 0 && !lease.acquire(step.run, step.from, control->store_now())) {
    answer.state = State::in_other_run;
    answer.other_run_from = lease.node;
  } else if (step.disconnect == 0) {
    note_moved(lease, step.moved);
    const StoreMillis since = step.run == 0 ? control->store_now() : lease.began_at;
    const ClientCounts counts = co_await count_own_clients(control, since);
    answer.connections = counts.connections;
    answer.movable = counts.movable;
    answer.returned = counts.returned;
  } else if (answer.state == State::accepting) {
    answer.disconnected = co_await disconnect_cheapest(control, step.disconnect);
  }
  co_return answer;
}

HttpRequest StepBalance::to_request(const BalanceStep& step) {
  return make_request("POST", "/v1/internal/balance", dump(Json(step)));
}

awaitable<BalanceAnswer> run_balance_step(Control* control, MemberFacts member, BalanceStep step) {
  const bool is_self = member.state == "self";
  if (!is_self && (!member.linked || member.number == 0)) co_return BalanceAnswer{};
  const std::uint16_t number = is_self ? std::uint16_t{0} : member.number;
  const Served<BalanceAnswer> answer = co_await call_member<StepBalance>(
      own_call(control), number, std::move(step), balance_step_seconds);
  co_return answer.value_or(BalanceAnswer{});
}

}  // namespace naru::broker
