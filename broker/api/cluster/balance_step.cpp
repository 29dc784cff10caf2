// broker/api/cluster/balance_step.cpp
#include "broker/api/cluster/balance_step.hpp"

#include <nlohmann/json.hpp>

#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/all_nodes.hpp"
#include "broker/calls/ask.hpp"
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

awaitable<BalanceAnswer> run_own_balance_step(Control* control, BalanceStep step) {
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
    auto counting =
        count_own_clients(control, step.run == 0 ? control->store_now() : lease.began_at);
    answer.counts = co_await std::move(counting);
  } else if (answer.state == State::accepting) {
    answer.disconnected = co_await disconnect_cheapest(control, step.disconnect);
  }
  co_return answer;
}

}  // namespace

awaitable<BalanceAnswer> run_balance_step(Control* control, MemberFacts member, BalanceStep step) {
  BalanceAnswer answer;
  if (member.state == "self") {
    answer = co_await run_own_balance_step(control, step);
  } else if (member.linked) {
    const Json request{{"run", step.run},
                       {"from", step.from},
                       {"disconnect", step.disconnect},
                       {"is_last", step.is_last},
                       {"moved", step.moved}};
    const HttpResponse response = co_await call_node(
        control, member.number,
        make_request("POST", "/v1/internal/balance", dump(request), balance_step_seconds));
    const Json body = parse_json(response.body).value_or(Json{});
    if (response.status != 200 || !body.is_object()) co_return answer;
    const auto count = [&body](const char* name) { return body.value(name, std::uint64_t{0}); };
    answer = {static_cast<BalanceAnswer::State>(count("state")),
              {count("connections"), count("movable"), count("returned")},
              body.value("disconnected", Checksums{}),
              static_cast<std::uint16_t>(count("other_run_from"))};
  }
  co_return answer;
}

// POST /v1/internal/balance
Answer answer_balance_peer(Call call) {
  const Json request = parse_json(call.request.body).value_or(Json{});
  if (!request.is_object()) co_return refuse(400, "the body is not a JSON object");
  const BalanceStep step{request.value("run", std::uint64_t{0}),
                         request.value("from", std::uint16_t{0}),
                         request.value("disconnect", std::uint64_t{0}),
                         request.value("is_last", false), request.value("moved", Checksums{})};
  const BalanceAnswer answer = co_await run_own_balance_step(call.control, step);
  const Json body{{"state", static_cast<unsigned>(answer.state)},
                  {"connections", answer.counts.connections},
                  {"movable", answer.counts.movable},
                  {"returned", answer.counts.returned},
                  {"disconnected", answer.disconnected},
                  {"other_run_from", answer.other_run_from}};
  co_return reply(body);
}

}  // namespace naru::broker
