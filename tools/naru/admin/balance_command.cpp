// tools/naru/admin/balance_command.cpp: `naru clients balance`, evening out the nodes' connections.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/member_labels.hpp"
#include "tools/naru/cli/output.hpp"

namespace naru::tools {
namespace {

// The broker ends the run. At the lowest rate, a large fleet takes days.
constexpr Millis balance_time_max{Seconds{20 * 24 * 3'600}};

struct BalanceOptions {
  unsigned rate = 0;  // 0: the broker's default.
  bool is_dry_run = false;
};

void print_balance_table(const Json& answer, bool is_plan) {
  Table table{is_plan ? Table::Row{"NODE", "CONNECTIONS", "SURPLUS", "NOTE"}
                      : Table::Row{"NODE", "BEFORE", "DISCONNECTED", "AFTER", "NOTE"}};
  for (const Json& node : find_member(answer, "nodes")) {
    Table::Row row{name_or_address(node), member_cell(node, "before"),
                   member_cell(node, is_plan ? "surplus" : "disconnected")};
    if (!is_plan) row.push_back(member_cell(node, "after"));
    const bool is_accepting = find_member(node, "accepting") == Json(true);
    row.emplace_back(find_member(node, "after").is_null() ? "unreachable"
                     : is_accepting                       ? ""
                                                          : "accepts no clients");
    table.add(std::move(row));
  }
  print(table.text(output_shape(false)));
}

std::string balance_plan_text(const Json& plan) {
  std::uint64_t surplus = 0;
  for (const Json& node : find_member(plan, "nodes"))
    surplus += node.value("surplus", std::uint64_t{0});
  return "about " + std::to_string(surplus) + " clients, " + member_cell(plan, "rate") +
         " a second\n";
}

bool needs_disconnects(const Json& plan) {
  return find_member(plan, "balanced") == Json(false) && find_member(plan, "failure").is_null();
}

void print_balance(const Json& answer, bool is_plan) {
  print_balance_table(answer, is_plan);
  if (find_member(answer, "not_returned") != Json(0)) {
    print(member_cell(answer, "not_returned") +
          " of the disconnected clients have not reconnected\n");
  }
  if (find_member(answer, "balanced") == Json(true)) print("the nodes are even\n");
  if (needs_disconnects(answer)) print("would disconnect " + balance_plan_text(answer));
}

Outcome run_balance(ControlClient& broker, bool json, const BalanceOptions& options) {
  const std::string path = "/v1/balance?" +
                           (options.rate == 0 ? "" : "rate=" + std::to_string(options.rate) + "&") +
                           "dry_run=";
  auto answer =
      broker.call({.method = "POST", .path = path + "true", .limit = cluster_change_time});
  if (!answer) return answer.error();
  if (!options.is_dry_run) {
    if (!json && needs_disconnects(*answer)) print("disconnecting " + balance_plan_text(*answer));
    answer = broker.call({.method = "POST", .path = path + "false", .limit = balance_time_max});
    if (!answer) return answer.error();
  }
  if (json) {
    print_json(*answer);
  } else {
    print_balance(*answer, options.is_dry_run);
  }
  const Json failure = find_member(*answer, "failure");
  if (failure.is_null()) return ExitCode::done;
  return Error{Errc::refused, "could not even out the nodes: " + cell(failure)};
}

}  // namespace

void add_balance_command(CLI::App& clients, Invocation& invocation) {
  const auto options = std::make_shared<BalanceOptions>();
  CLI::App& command = add_api_command(
      clients, invocation,
      {"balance", "Even out the connections of a cluster's nodes", "clients balance --dry-run",
       with_options(run_balance, options),
       "The fuller nodes disconnect their surplus clients, which reconnect through your load\n"
       "balancer. No client is disconnected twice. If you interrupt the command, it stops.\n"
       "It exits with status 1 if the nodes stay uneven.\n"});
  add_rate_option(command, options->rate,
                  "Disconnect at most this many clients a second (default: 20)");
  command.add_flag("--dry-run", options->is_dry_run,
                   "Show each node's surplus, and disconnect no client");
}

}  // namespace naru::tools
