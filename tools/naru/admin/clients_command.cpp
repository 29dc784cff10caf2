// tools/naru/admin/clients_command.cpp: `naru clients` and `naru subscriptions`.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/admin/lane_commands.hpp"
#include "tools/naru/admin/trace_command.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/known_names.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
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

constexpr const char* who_is_there = "`naru clients` lists the known clients";

std::string subscriptions_cell(const Json& client, std::string_view path) {
  const Json list = find_member(client, path);
  return list.is_null() ? "?" : std::to_string(list.size());
}

// Returns the time at `path`, or for an offline client the time of its disconnection.
std::string since_cell(const Json& client, std::string_view path) {
  const Json connected = find_member(client, "connected");
  return time_cell(client, connected == Json(true) ? path : "disconnected_at");
}

std::string client_path(const std::string& client_id) {
  return "/v1/clients/" + percent_encode(client_id);
}

Outcome run_show(ControlClient& broker, bool json, const ClientsOptions& options) {
  const auto client = broker.get(client_path(options.client_id));
  if (!client) return with_remedy(client.error(), who_is_there);
  print_object(*client, json);
  return ExitCode::done;
}

// The sentences alone; also about a client that the broker does not know.
Outcome run_explain(ControlClient& broker, bool json, const ClientsOptions& options) {
  const std::string query = options.topic.empty() ? "" : "?topic=" + percent_encode(options.topic);
  const auto client = broker.get(client_path(options.client_id) + query);
  const bool known = client.has_value();
  if (!known && client.error().code != Errc::not_found) return client.error();
  Json told = known ? find_member(*client, "explain") : Json::array();
  const std::string refusal = describe_refusal(broker, options.client_id);
  if (!known) {
    if (refusal.empty()) suggest_device(broker, options.client_id);
    told.push_back(
        "The client is not connected and has no session: it never connected, or its session "
        "ended.");
    if (refusal.empty())
      told.push_back(
          "If its connections are rejected, search the log for denied and its client id.");
  }
  if (!refusal.empty()) told.push_back(refusal);
  // A client with a clean session is unknown between two of its connections.
  if (const auto answer = broker.get(client_path(options.client_id) + "/flapping")) {
    const Json sentence = find_member(*answer, "flapping.explain");
    if (sentence.is_string()) told.push_back(sentence);
  }
  const bool receives = known && find_member(*client, "delivery.receives") == Json(true);
  if (!options.topic.empty()) {
    if (known) told = find_member(*client, "delivery.reasons");
    told.insert(told.begin(), std::string{"The client would "} + (receives ? "" : "not ") +
                                  "receive a publish to " + options.topic + ".");
  }
  if (const auto ban = broker.get(client_path(options.client_id) + "/ban")) {
    const Json sentence = find_member(*ban, "explain");
    if (sentence.is_string()) told.push_back(sentence);
  }
  if (json) {
    Json answer{{"client_id", options.client_id}, {"known", known}, {"explanation", told}};
    if (!options.topic.empty()) answer["receives"] = receives;
    print_json(answer);
  } else {
    for (const Json& each : told) print(cell(each) + "\n");
    // The subscriptions are null if the client's node has not answered.
    const Json node = known ? find_member(*client, "node") : Json{};
    if (node.is_number() && find_member(*client, "subscriptions").is_null())
      print("Its node, " + broker.members().label(node) + ", did not answer.\n");
  }
  return known ? ExitCode::done : ExitCode::not_done;
}

Outcome run_list(ControlClient& broker, bool json, const ClientsOptions& options) {
  const std::string path =
      std::string{"/v1/clients?"} + (options.connected ? "connected=true&" : "");
  return print_pages(broker, {.path = path, .name = "clients", .limit = options.limit},
                     {{"CLIENT", "client_id"},
                      {"CONNECTED", "connected"},
                      {"PROTOCOL", "protocol"},
                      {"ADDRESS", "address"},
                      {"USER", "user"},
                      {"SUBSCRIPTIONS", "subscriptions", subscriptions_cell},
                      {"QUEUED", "queued"},
                      {"IN FLIGHT", "in_flight"},
                      {"SINCE", "connected_at", since_cell}},
                     json);
}

Outcome run_kick(ControlClient& broker, bool json, const ClientsOptions& options) {
  std::string path = client_path(options.client_id) + "/connection";
  if (!options.reason.empty()) path += "?reason=" + percent_encode(options.reason);
  const auto answer = broker.call({.method = "DELETE", .path = std::move(path)});
  if (!answer) return with_remedy(answer.error(), who_is_there);
  print_answer(*answer, json,
               printable(options.client_id) + " was disconnected; it may reconnect\n");
  return ExitCode::done;
}

Outcome run_forget(ControlClient& broker, bool json, const ClientsOptions& options) {
  if (options.confirmation.is_needed()) {
    const auto client = broker.get(client_path(options.client_id));
    if (!client) return with_remedy(client.error(), who_is_there);
    const auto meant = options.confirmation.require(
        broker, "the session of " + in_quotes(options.client_id) +
                    " would end, with its subscriptions and " +
                    count_text(find_member(*client, "queued"), "queued message"));
    if (!meant) return meant.error();
  }
  const auto answer =
      broker.call({.method = "DELETE", .path = client_path(options.client_id) + "/session"});
  if (!answer) return with_remedy(answer.error(), who_is_there);
  print_answer(*answer, json,
               "the session of " + printable(options.client_id) + " has ended, with " +
                   member_cell(*answer, "queued") + " queued messages\n");
  return ExitCode::done;
}

Outcome run_subscriptions(ControlClient& broker, bool json, const ClientsOptions& options) {
  warn_of_asterisk(options.filter);
  if (!options.client_id.empty()) {
    const auto client = broker.get(client_path(options.client_id));
    if (!client && client.error().code == Errc::not_found) print_error(client.error().text);
  }
  std::string path = "/v1/subscriptions?";
  if (!options.filter.empty()) path += "filter=" + percent_encode(options.filter) + "&";
  if (!options.topic.empty()) path += "topic=" + percent_encode(options.topic) + "&";
  if (!options.client_id.empty()) path += "client=" + percent_encode(options.client_id) + "&";
  return print_pages(broker, {.path = path, .name = "subscriptions", .limit = options.limit},
                     {{"CLIENT", "client_id"},
                      {"CONNECTED", "connected"},
                      {"FILTER", "filter"},
                      {"QOS", "qos"},
                      {"NO LOCAL", "no_local"},
                      {"ID", "subscription_id"}},
                     json);
}

void add_limit(CLI::App& command, const Options& options, const char* help) {
  command.add_option("--limit", options->limit, help)->check(CLI::Range(1, 10'000'000));
}

void add_client_id(CLI::App& command, const Options& options) {
  add_required(command, "client_id", options->client_id, "Client id")->type_name("CLIENT_ID");
}

}  // namespace

void add_clients_command(CLI::App& app, Invocation& invocation) {
  CLI::App* clients = app.add_subcommand("clients", "List, inspect or disconnect clients");
  const auto options = std::make_shared<ClientsOptions>();
  clients->fallthrough();
  clients->require_subcommand(0, 1);
  clients->footer("Example: naru clients show car-0001");
  const CLI::Option* const id = add_nonempty(*clients, "client_id", "CLIENT_ID", options->client_id,
                                             "Same as show CLIENT_ID");
  add_limit(*clients, options, "List at most this many clients (default: all)");
  clients->callback([&invocation, options, clients, id] {
    if (!clients->get_subcommands().empty()) {
      // One more than the command takes has come here: `kick a b` must not be `kick b`.
      if (id->count() != 0) throw CLI::ExtrasError{id->results()};
      return;
    }
    set_api_run(invocation,
                with_options(options->client_id.empty() ? run_list : run_show, options));
  });

  CLI::App& list =
      add_api_command(*clients, invocation,
                      {"list", "List connected clients and persistent sessions",
                       "clients list --connected --json", with_options(run_list, options)});
  list.add_flag("--connected", options->connected, "List only connected clients");
  add_limit(list, options, "List at most this many clients (default: all)");

  CLI::App& show = add_api_command(*clients, invocation,
                                   {"show", "Show a client's details and state",
                                    "clients show car-0001", with_options(run_show, options)});
  add_client_id(show, options);

  CLI::App& explain =
      add_api_command(*clients, invocation,
                      {"explain", "Explain a client's connection state and pending messages",
                       "clients explain car-0001", with_options(run_explain, options)});
  add_client_id(explain, options);
  explain
      .add_option("-t,--topic", options->topic,
                  "Explain whether it would receive a publish to this topic")
      ->check(fault_of_topic);

  add_trace_command(*clients, invocation);

  CLI::App& kick = add_api_command(
      *clients, invocation,
      {"kick", "Disconnect a client and keep its session",
       "clients kick car-0001 --reason 'new certificate'", with_options(run_kick, options)});
  add_client_id(kick, options);
  kick.add_option(
          "--reason", options->reason,
          "Log this reason, and send it to an MQTT 5 client with 0x98 (Administrative action)")
      ->type_name("TEXT");

  CLI::App& forget = add_api_command(
      *clients, invocation,
      {"forget", "Delete an offline client's session, with its subscriptions and queued messages",
       "clients forget local.house7", with_options(run_forget, options)});
  add_client_id(forget, options);
  options->confirmation.add_flag(forget);
  add_balance_command(*clients, invocation);
}

void add_subscriptions_command(CLI::App& app, Invocation& invocation) {
  const auto options = std::make_shared<ClientsOptions>();
  CLI::App& command = add_api_command(
      app, invocation,
      {"subscriptions", "List subscriptions", "subscriptions --topic vehicles/car-0001/telemetry",
       with_options(run_subscriptions, options)});
  command.add_option("--filter", options->filter, "List only this exact filter")
      ->check(fault_of_filter);
  command.add_option("--topic", options->topic, "List only filters that match this topic")
      ->check(fault_of_topic);
  add_nonempty(command, "--client", "CLIENT_ID", options->client_id,
               "List only this client's subscriptions");
  add_limit(command, options,
            "List about this many, without splitting a client's subscriptions (default: all)");
}

}  // namespace naru::tools
