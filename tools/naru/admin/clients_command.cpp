// tools/naru/admin/clients_command.cpp: `naru clients` and `naru subscriptions`.
#include <array>
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

struct ClientsOptions {
  std::string client_id;
  std::string reason;
  std::string filter, topic;
  std::uint64_t limit = no_limit;
  bool connected = false;
  Confirmation confirmation;
};
using Options = std::shared_ptr<ClientsOptions>;

constexpr std::array client_columns = {
    Column{"CLIENT", "client_id"},   Column{"CONNECTED", "connected"},
    Column{"PROTOCOL", "protocol"},  Column{"ADDRESS", "address"},
    Column{"USER", "user"},          Column{"SUBSCRIPTIONS", "subscriptions"},
    Column{"QUEUED", "queued"},      Column{"IN FLIGHT", "in_flight"},
    Column{"SINCE", "connected_at"},
};

constexpr const char* who_is_there = "`naru clients` lists the known clients";

std::string client_cell(const Json& client, std::string_view path) {
  const Json value = find_member(client, path);
  if (path == "subscriptions") return value.is_null() ? "?" : std::to_string(value.size());
  if (path == "connected") return value == Json(true) ? "yes" : "no";
  if (path != "connected_at") return cell(value);
  const Json connected = find_member(client, "connected");
  const Json since = connected == Json(true) ? value : find_member(client, "disconnected_at");
  return since.is_number() ? format_time(since.get<WallMillis>()) : "-";
}

std::string client_path(const std::string& client_id) {
  return "/v1/clients/" + percent_encode(client_id);
}

// What is shown of one client: times for people.
Json readable(Json client) {
  for (const char* name : {"connected_at", "disconnected_at"}) {
    if (!client.contains(name)) continue;
    Json& time = client[name];
    if (time.is_number()) time = format_time(time.get<WallMillis>());
  }
  return client;
}

Outcome run_show(const Invocation& invocation, const ClientsOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const auto client = broker->get(client_path(options.client_id));
  if (!client) return with_remedy(client.error(), who_is_there);
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(*client);
    return ExitCode::done;
  }
  Table table{{"", ""}};
  add_leaves(table, readable(*client), "");
  print(table.text(shape));
  return ExitCode::done;
}

// The sentences alone; also about a client that the broker does not know.
Outcome run_explain(const Invocation& invocation, const ClientsOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const std::string query = options.topic.empty() ? "" : "?topic=" + percent_encode(options.topic);
  const auto client = broker->get(client_path(options.client_id) + query);
  const bool known = client.has_value();
  if (!known && client.error().code != Errc::not_found) return client.error();
  Json told = known ? find_member(*client, "explain") : Json::array();
  if (!known) {
    told.push_back(
        "The client is not connected and has no session: it never connected, or its session "
        "ended.");
    told.push_back("If its connections are rejected, search the log for denied and its client id.");
  }
  const bool receives = known && find_member(*client, "delivery.receives") == Json(true);
  if (!options.topic.empty()) {
    if (known) told = find_member(*client, "delivery.reasons");
    told.insert(told.begin(), std::string{"The client would "} + (receives ? "" : "not ") +
                                  "receive a publish to " + options.topic + ".");
  }
  if (output_shape(invocation.json) == Shape::json) {
    Json answer{{"client_id", options.client_id}, {"known", known}, {"explanation", told}};
    if (!options.topic.empty()) answer["receives"] = receives;
    print_json(answer);
  } else {
    for (const Json& each : told) print(cell(each) + "\n");
  }
  return known ? ExitCode::done : ExitCode::not_done;
}

Outcome run_list(const Invocation& invocation, const ClientsOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  const std::string path =
      std::string{"/v1/clients?"} + (options.connected ? "connected=true&" : "");
  const auto clients =
      collect_pages(*broker, {.path = path, .name = "clients", .limit = options.limit});
  if (!clients) return clients.error();
  const Shape shape = output_shape(invocation.json);
  if (shape == Shape::json) {
    print_json(*clients);
    return ExitCode::done;
  }
  Table::Row titles;
  for (const Column& column : client_columns) titles.emplace_back(column.title);
  Table table{std::move(titles)};
  for (const Json& client : *clients) {
    Table::Row row;
    for (const Column& column : client_columns) row.push_back(client_cell(client, column.path));
    table.add(std::move(row));
  }
  print(table.text(shape));
  return ExitCode::done;
}

Outcome run_kick(const Invocation& invocation, const ClientsOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  std::string path = client_path(options.client_id) + "/connection";
  if (!options.reason.empty()) path += "?reason=" + percent_encode(options.reason);
  const auto answer = broker->call({.method = "DELETE", .path = std::move(path)});
  if (!answer) return with_remedy(answer.error(), who_is_there);
  if (invocation.json) {
    print_json(*answer);
  } else {
    print(printable(options.client_id) + " was disconnected; it may reconnect\n");
  }
  return ExitCode::done;
}

Outcome run_forget(const Invocation& invocation, const ClientsOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  if (options.confirmation.is_needed()) {
    const auto client = broker->get(client_path(options.client_id));
    if (!client) return with_remedy(client.error(), who_is_there);
    const auto meant =
        options.confirmation.require("the session of " + in_quotes(options.client_id) +
                                     " would end, with its subscriptions and " +
                                     count_text(find_member(*client, "queued"), "queued message"));
    if (!meant) return meant.error();
  }
  const auto answer =
      broker->call({.method = "DELETE", .path = client_path(options.client_id) + "/session"});
  if (!answer) return with_remedy(answer.error(), who_is_there);
  if (invocation.json) {
    print_json(*answer);
  } else {
    print("the session of " + printable(options.client_id) + " has ended, with " +
          member_cell(*answer, "queued") + " queued messages\n");
  }
  return ExitCode::done;
}

Outcome run_subscriptions(const Invocation& invocation, const ClientsOptions& options) {
  auto broker = ControlClient::open(invocation.api);
  if (!broker) return broker.error();
  std::string path = "/v1/subscriptions?";
  if (!options.filter.empty()) path += "filter=" + percent_encode(options.filter) + "&";
  if (!options.topic.empty()) path += "topic=" + percent_encode(options.topic) + "&";
  if (!options.client_id.empty()) path += "client=" + percent_encode(options.client_id) + "&";
  const auto list =
      collect_pages(*broker, {.path = path, .name = "subscriptions", .limit = options.limit});
  if (!list) return list.error();
  print_list(*list,
             {{"CLIENT", "client_id"},
              {"CONNECTED", "connected"},
              {"FILTER", "filter"},
              {"QOS", "qos"},
              {"NO LOCAL", "no_local"},
              {"ID", "subscription_id"}},
             invocation.json);
  return ExitCode::done;
}

using Run = Outcome (*)(const Invocation&, const ClientsOptions&);

void call_back(CLI::App* command, Invocation& invocation, const Options& options, Run run) {
  command->callback([&invocation, options, run] {
    invocation.run = [&invocation, options, run] { return run(invocation, *options); };
  });
}

void add_limit(CLI::App* command, const Options& options, const char* help) {
  command->add_option("--limit", options->limit, help)->check(CLI::Range(1, 10'000'000));
}

void add_client_id(CLI::App* command, const Options& options) {
  command->add_option("client_id", options->client_id, "Client id")
      ->required()
      ->check(refuse_empty)
      ->type_name("CLIENT_ID");
}

}  // namespace

void add_clients_command(CLI::App& app, Invocation& invocation) {
  CLI::App* clients = app.add_subcommand("clients", "List, inspect or disconnect clients");
  const auto options = std::make_shared<ClientsOptions>();
  clients->fallthrough();
  clients->require_subcommand(0, 1);
  clients->footer("Example: naru clients show car-0001");
  const CLI::Option* const id =
      clients->add_option("client_id", options->client_id, "Same as show CLIENT_ID")
          ->check(refuse_empty)
          ->type_name("CLIENT_ID");
  add_limit(clients, options, "List at most this many clients (default: all)");
  clients->callback([&invocation, options, clients, id] {
    if (!clients->get_subcommands().empty()) {
      // One more than the command takes has come here: `kick a b` must not be `kick b`.
      if (id->count() != 0) throw CLI::ExtrasError{id->results()};
      return;
    }
    const Run run = options->client_id.empty() ? run_list : run_show;
    invocation.run = [&invocation, options, run] { return run(invocation, *options); };
  });

  CLI::App* list =
      clients->add_subcommand("list", "List connected clients and persistent sessions");
  list->footer("Example: naru clients list --connected --json");
  list->add_flag("--connected", options->connected, "List only connected clients");
  add_limit(list, options, "List at most this many clients (default: all)");
  call_back(list, invocation, options, run_list);

  CLI::App* show = clients->add_subcommand("show", "Show a client's details and state");
  show->footer("Example: naru clients show car-0001");
  add_client_id(show, options);
  call_back(show, invocation, options, run_show);

  CLI::App* explain = clients->add_subcommand(
      "explain", "Explain a client's connection state and pending messages");
  explain->footer("Example: naru clients explain car-0001");
  add_client_id(explain, options);
  explain
      ->add_option("-t,--topic", options->topic,
                   "Explain whether it would receive a publish to this topic")
      ->check(fault_of_topic);
  call_back(explain, invocation, options, run_explain);

  CLI::App* kick = clients->add_subcommand("kick", "Disconnect a client and keep its session");
  kick->footer("Example: naru clients kick car-0001 --reason 'new certificate'");
  add_client_id(kick, options);
  kick->add_option(
          "--reason", options->reason,
          "Log this reason, and send it to an MQTT 5 client with 0x98 (Administrative action)")
      ->type_name("TEXT");
  call_back(kick, invocation, options, run_kick);

  CLI::App* forget = clients->add_subcommand(
      "forget", "Delete an offline client's session, with its subscriptions and queued messages");
  forget->footer("Example: naru clients forget local.house7");
  add_client_id(forget, options);
  options->confirmation.add_flag(*forget);
  call_back(forget, invocation, options, run_forget);
}

void add_subscriptions_command(CLI::App& app, Invocation& invocation) {
  CLI::App* command = app.add_subcommand("subscriptions", "List subscriptions");
  const auto options = std::make_shared<ClientsOptions>();
  command->footer("Example: naru subscriptions --topic vehicles/car-0001/telemetry");
  command->add_option("--filter", options->filter, "List only this exact filter")
      ->check(fault_of_filter);
  command->add_option("--topic", options->topic, "List only filters that match this topic")
      ->check(fault_of_topic);
  command->add_option("--client", options->client_id, "List only this client's subscriptions")
      ->type_name("CLIENT_ID")
      ->check(refuse_empty);
  add_limit(command, options,
            "List about this many, without splitting a client's subscriptions (default: all)");
  call_back(command, invocation, options, run_subscriptions);
}

}  // namespace naru::tools
