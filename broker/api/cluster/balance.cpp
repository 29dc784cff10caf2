// POST /v1/balance: evens out the connections of the nodes. The run lasts as long as its request,
// so it stops when the caller is gone.

#include <algorithm>
#include <random>

#include <nlohmann/json.hpp>

#include "broker/api/cluster/balance_plan.hpp"
#include "broker/api/cluster/balance_step.hpp"
#include "broker/api/cluster/cluster_routes.hpp"
#include "broker/calls/control.hpp"
#include "broker/calls/disconnect_pace.hpp"
#include "broker/calls/replication_facts.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {
namespace {

constexpr std::uint64_t balance_rate_default = 20;
constexpr std::uint64_t reconnect_seconds = 15;  // Longer than a will waits.
constexpr unsigned balance_step_moments = 10;
constexpr std::size_t moved_per_step_max = 5'000;  // Keeps a request to a peer small.

// Returns an empty string unless the verdict is a failure.
std::string balance_failure_of(BalancePlan::Verdict verdict) {
  switch (verdict) {
    case BalancePlan::Verdict::disconnect:
    case BalancePlan::Verdict::even: return {};
    case BalancePlan::Verdict::not_returned:
      return "too many disconnected clients have not reconnected within " +
             std::to_string(reconnect_seconds) +
             " seconds; check the load balancer, and that the clients reconnect by themselves";
    case BalancePlan::Verdict::came_back:
      return "the disconnected clients came back to the fuller nodes; check that they connect "
             "through a load balancer that reaches every node and prefers the emptiest";
    case BalancePlan::Verdict::nothing_to_move:
      return "the fuller nodes have no more clients that can be moved; the rest are bridges or "
             "gateways, would lose messages or cause a will, or have connected during this run";
  }
  return {};
}

// One run. Its request's coroutine owns it.
class BalanceRun {
 public:
  BalanceRun(Call call, std::uint32_t rate, bool is_dry)
      : call_(std::move(call)), rate_(rate), plan_(rate) {
    if (!is_dry) step_.run = std::random_device{}() | std::uint64_t{1} << 32;
    for (const MemberFacts& member : call_.control->members()) {
      if (member.state == "self") step_.from = member.number;
      nodes_.push_back({member});
    }
    // All runs take the leases in the same order, so one of two simultaneous runs gets them all.
    std::ranges::sort(nodes_, {}, [](const Node& node) { return node.member.number; });
  }

  Answer run() {
    std::optional<HttpResponse> refusal = co_await start();
    if (!refusal && failure_.empty()) {
      co_await balance();
    }
    BalanceStep last = step_;
    last.is_last = true;
    for (std::size_t index = 0; index < nodes_.size() && !is_dry(); ++index) {
      co_await run_balance_step(call_.control, nodes_[index].member, last);
    }
    if (refusal) co_return std::move(*refusal);
    co_return reply(report());
  }

 private:
  using State = BalanceAnswer::State;
  struct Node {
    MemberFacts member;
    State state = State::unreachable;  // At the start.
    std::optional<std::uint64_t> before{};
    std::optional<ClientCounts> counts{};  // Empty if it did not answer the last count.
    std::uint64_t surplus = 0, disconnected = 0;
    std::size_t told = 0;  // How much of moved_ it has got.
  };

  bool is_dry() const { return step_.run == 0; }
  bool goes_on() {
    if (failure_.empty() && call_.request.abandoned()) failure_ = "the run was interrupted";
    return failure_.empty();
  }
  void check_answer(const Node& node, const BalanceAnswer& answer) {
    if (answer.state == State::accepting || !failure_.empty()) return;
    failure_ =
        member_label(node.member) +
        " has stopped accepting clients or answering; run it again when naru status is green";
  }
  BalancePlan::Nodes counts() const {
    BalancePlan::Nodes all;
    for (const Node* node : accepting_) all.push_back(node->counts.value_or(ClientCounts{}));
    return all;
  }

  // Takes the leases and the first counts. Returns a refusal if another run holds a lease.
  awaitable<std::optional<HttpResponse>> start() {
    for (Node& node : nodes_) {
      const BalanceAnswer answer = co_await run_balance_step(call_.control, node.member, step_);
      if (answer.state == State::in_other_run) {
        co_return refuse(409, member_label(call_.control->members(), answer.other_run_from) +
                                  " is already balancing the clients; wait until that run ends");
      }
      node.state = answer.state;
      if (answer.state == State::unreachable) continue;
      node.counts = answer.counts();
      node.before = answer.connections;
      if (answer.state == State::accepting) accepting_.push_back(&node);
    }
    if (accepting_.size() < 2) failure_ = "fewer than two nodes accept clients; see naru nodes";
    co_return std::nullopt;
  }

  awaitable<void> balance() {
    const BalancePlan::Shares surplus = BalancePlan::surplus_of(counts());
    for (std::size_t index = 0; index < surplus.size(); ++index)
      accepting_[index]->surplus = surplus[index];
    while (goes_on()) {
      const BalancePlan::Verdict verdict = plan_.begin_round(counts());
      is_even_ = verdict == BalancePlan::Verdict::even;
      failure_ = balance_failure_of(verdict);
      if (verdict != BalancePlan::Verdict::disconnect || is_dry()) break;
      co_await disconnect_round();
      co_await await_reconnects();
    }
    if (is_dry()) co_return;
    log(Severity::notice, "clients_balanced",
        {{"disconnected", moved_.size()}, {"failure", failure_}});
  }

  awaitable<void> disconnect_round() {
    const SystemClock clock;
    DisconnectPace pace{rate_, clock.now()};
    while (!plan_.is_round_over() && goes_on()) {
      const BalancePlan::Shares shares = plan_.take(pace.take_due(clock.now()));
      for (std::size_t index = 0; index < shares.size(); ++index) {
        if (shares[index] == 0) continue;
        Node& node = *accepting_[index];
        BalanceStep step = step_;
        step.disconnect = shares[index];
        const BalanceAnswer answer = co_await run_balance_step(call_.control, node.member, step);
        check_answer(node, answer);
        plan_.note_disconnected(answer.disconnected.size());
        node.disconnected += answer.disconnected.size();
        moved_.insert(moved_.end(), answer.disconnected.begin(), answer.disconnected.end());
      }
      // A round begins with a disconnect, so the last one of this round needs its full interval.
      const unsigned interval = plan_.is_round_over() ? 50 / rate_ : 0;
      co_await Patience::pause(std::max(balance_step_moments, interval));
    }
  }

  // Counts at least once.
  awaitable<void> await_reconnects() {
    const Patience patience{call_.request, reconnect_seconds};
    while (true) {
      for (Node* const node : accepting_) {
        BalanceStep step = step_;
        while (node->told < moved_.size() && step.moved.size() < moved_per_step_max)
          step.moved.push_back(moved_[node->told++]);
        const BalanceAnswer answer =
            co_await run_balance_step(call_.control, node->member, std::move(step));
        check_answer(*node, answer);
        node->counts = answer.counts();
        if (answer.state == State::unreachable || answer.state == State::in_other_run)
          node->counts.reset();
      }
      if (!goes_on() || plan_.missing(counts()) == 0 || patience.over()) co_return;
      co_await Patience::pause(balance_step_moments);
    }
  }

  Json report() const {
    Json nodes = Json::array();
    std::uint64_t returned = 0;
    for (const Node& node : nodes_) {
      Json& json = nodes.emplace_back();
      json["number"] = node.member.number;
      if (!node.member.details.name.empty()) json["name"] = node.member.details.name;
      json["address"] = node.member.address;
      json["accepting"] = node.state == State::accepting;
      json["before"] = node.before ? Json(*node.before) : Json{};
      json["surplus"] = node.surplus;
      json["disconnected"] = node.disconnected;
      json["after"] = node.counts ? Json(node.counts->connections) : Json{};
      if (node.counts) returned += node.counts->returned;
    }
    return {{"balanced", is_even_},
            {"failure", failure_.empty() ? Json{} : Json(failure_)},
            {"dry_run", is_dry()},
            {"rate", rate_},
            {"disconnected", moved_.size()},
            {"not_returned", moved_.size() - std::min<std::uint64_t>(moved_.size(), returned)},
            {"nodes", std::move(nodes)}};
  }

  const Call call_;
  const std::uint32_t rate_;
  BalancePlan plan_;
  BalanceStep step_;  // The one that counts.
  std::vector<Node> nodes_;
  std::vector<Node*> accepting_;      // Into nodes_, in the order of the plan's lists.
  std::vector<std::uint32_t> moved_;  // The checksum of each disconnected client.
  bool is_even_ = false;
  std::string failure_;  // Once it is set, the run ends.
};

}  // namespace

Answer balance_clients(Call call) {
  const auto rate = number_parameter(call.request.query, "rate",
                                     {1, DisconnectPace::rate_max, balance_rate_default});
  if (!rate) co_return refuse(rate.error());
  const auto is_dry = flag_parameter(call.request.query, "dry_run");
  if (!is_dry) co_return refuse(is_dry.error());
  if (call.control->lanes() == nullptr)
    co_return refuse(409, "this node is not in a cluster, so its clients have no other node");
  if (const auto status = call.control->replication(); status && !status->has_majority)
    co_return refuse(503, minority_problem(*status));
  BalanceRun run{std::move(call), static_cast<std::uint32_t>(*rate), *is_dry};
  HttpResponse response = co_await run.run();
  co_return response;
}

}  // namespace naru::broker
