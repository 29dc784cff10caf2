// tools/naru/config/rule_command.cpp: `naru rule`, what rules do, and trying them before they are
// in force.
#include <iostream>
#include <iterator>
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/app/reload/config_check.hpp"
#include "broker/config/config_file.hpp"
#include "broker/text/pasted_bytes.hpp"
#include "storage/base/clock.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/control_client.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/output.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/config/config_values.hpp"
#include "tools/naru/config/try_rules.hpp"

namespace naru::tools {
namespace {

constexpr const char* which_rules = "`naru rule list` lists them";

struct RuleOptions {
  std::string config = service_config;
  std::string topic;
  std::string client_id = "tester", username;
  unsigned qos = 1;
  bool retain = false;
  std::vector<std::string> properties;
  std::uint32_t expiry_s = 0;
  std::string rule;  // Empty: all of them.
  std::string text, file;
  bool has_text = false;
  bool is_base64 = false, is_hex = false;
};

Result<Bytes> read_sample_input(const RuleOptions& options) {
  if (options.has_text) return options.text;
  if (options.file.empty()) return Bytes{std::istreambuf_iterator<char>{std::cin}, {}};
  return read_file(options.file);
}

Result<Bytes> read_payload(const RuleOptions& options) {
  Result<Bytes> input = read_sample_input(options);
  if (!input || (!options.is_base64 && !options.is_hex)) return input;
  auto bytes =
      options.is_hex ? broker::decode_pasted_hex(*input) : broker::decode_pasted_base64(*input);
  if (bytes) return std::move(*bytes);
  return Error{Errc::invalid, options.is_hex
                                  ? "with --hex, the payload must be pairs of hexadecimal digits"
                                  : "the payload is not valid base64"};
}

std::string explain_verdict(const RuleVerdict& verdict) {
  if (verdict.filter.empty()) return "no filter matches the topic";
  std::string why = verdict.note;
  if (!verdict.note_text.empty()) why += ": " + verdict.note_text;
  const auto add = [&](const std::string& text) {
    if (!text.empty()) why += (why.empty() ? "" : "; ") + text;
  };
  add(verdict.skipped);
  if (!verdict.other_keys.empty())
    add("the first of " + std::to_string(verdict.other_keys.size() + 1) + " keys");
  add(verdict.findings.lookup_miss);
  add(verdict.findings.odd_field);
  if (verdict.findings.unknown_fields != 0)
    add("fields that the schema lacks: " + std::to_string(verdict.findings.unknown_fields));
  return why;
}

void add_verdict_rows(Table& table, const RuleVerdict& verdict) {
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : printable(text); };
  const auto add = [&](const std::string& why, const std::string& record) {
    table.add({verdict.rule, or_dash(verdict.filter), or_dash(verdict.stream), or_dash(verdict.key),
               or_dash(why), or_dash(record)});
  };
  add(explain_verdict(verdict), verdict.records.empty() ? "" : verdict.records.front());
  for (std::size_t i = 1; i < verdict.records.size(); ++i) add("", verdict.records[i]);
  if (verdict.state.empty()) return;
  add("state", verdict.state);
  const auto& fix = verdict.position;
  add("position", fix ? fix->latitude + ", " + fix->longitude : "none");
}

void show(const std::vector<RuleVerdict>& verdicts, bool json) {
  const Shape shape = output_shape(json);
  if (shape == Shape::json) {
    Json list = Json::array();
    for (const RuleVerdict& each : verdicts) list.push_back(verdict_json(each));
    print_json(list);
    return;
  }
  Table table{{"RULE", "FILTER", "STREAM", "KEY", "WHY", "RECORD"}};
  for (const RuleVerdict& each : verdicts) add_verdict_rows(table, each);
  print(table.text(shape));
}

Outcome run_test(const Invocation& invocation, const RuleOptions& options) {
  const auto outcome = broker::load_config(options.config);
  if (!outcome.ok()) {
    print_problems(options.config, outcome.problems, invocation.json);
    return ExitCode::bad_arguments;
  }
  if (outcome.config.rules.empty()) {
    return Error{Errc::invalid, options.config + " has no rule: add a section 'rule NAME'"};
  }
  const auto payload = read_payload(options);
  if (!payload) return payload.error();
  const auto properties = user_properties(options.properties);
  if (!properties) return properties.error();
  storage::MessageView message;
  message.stamp.received_at = SystemClock{}.wall();
  message.qos = static_cast<std::uint8_t>(options.qos);
  message.retain = options.retain;
  message.sender = options.client_id;
  message.user = options.username;
  if (options.expiry_s != 0) message.expires_in = options.expiry_s;
  message.properties = *properties;
  message.topic = options.topic;
  message.payload = *payload;
  std::vector<std::string> faults;
  broker::add_table_faults(outcome.config, faults);
  if (!faults.empty()) {
    std::vector<broker::Problem> problems;
    std::ranges::transform(faults, std::back_inserter(problems), broker::problem_of);
    print_problems(options.config, problems, invocation.json);
    return ExitCode::bad_arguments;
  }
  auto verdicts = try_rules(outcome.config, message);
  if (!verdicts) {
    print_error(options.config + ": " + verdicts.error().text);
    return ExitCode::bad_arguments;
  }
  std::erase_if(*verdicts, [&](const RuleVerdict& each) {
    return !options.rule.empty() && each.rule != options.rule;
  });
  if (verdicts->empty()) {
    return Error{Errc::invalid, options.config + " has no rule '" + options.rule + "'"};
  }
  show(*verdicts, invocation.json);
  bool taken = false, dead = false;
  for (const RuleVerdict& each : *verdicts) {
    taken = taken || each.is_taken;
    dead = dead || !each.note.empty();
  }
  return taken && !dead ? ExitCode::done : ExitCode::not_done;
}

// The counts that are 0 for most rules share one column.
std::string rule_warnings(const Json& rule) {
  std::string text;
  for (const char* const name : {"skipped", "lookup_misses", "odd_fields", "unknown_fields"}) {
    if (rule.value(name, std::uint64_t{0}) == 0) continue;
    text.append(text.empty() ? "" : " ").append(name).append("=").append(member_cell(rule, name));
  }
  return text.empty() ? "-" : text;
}

Outcome list_rules(ControlClient& broker, bool json) {
  const auto answer = broker.get("/v1/rules");
  if (!answer) return answer.error();
  const Json rules = find_member(*answer, "rules");
  const Shape shape = output_shape(json);
  if (shape == Shape::json) {
    print_json(rules);
    return ExitCode::done;
  }
  Table table{{"RULE", "FROM", "TO", "MATCHED", "TAKEN", "DEAD LETTERS", "PASSED OVER", "STATE",
               "WARNINGS"}};
  for (const Json& rule : rules) {
    std::string filters;
    for (const Json& filter : find_member(rule, "from")) {
      filters += (filters.empty() ? "" : " ") + cell(filter);
    }
    table.add({member_cell(rule, "name"), filters, member_cell(rule, "to"),
               member_cell(rule, "matched"), member_cell(rule, "taken"),
               member_cell(rule, "dead_letters"), member_cell(rule, "passed_over"),
               find_member(rule, "enabled") == Json(false) ? "disabled" : "enabled",
               rule_warnings(rule)});
  }
  print(table.text(shape));
  for (const Json& rule : rules) {
    if (rule.contains("problem")) print_error(member_cell(rule, "problem"));
  }
  return ExitCode::done;
}

Outcome run_stat(ControlClient& broker, bool json, const std::string& name) {
  const auto answer = broker.get("/v1/rules");
  if (!answer) return answer.error();
  for (const Json& rule : find_member(*answer, "rules")) {
    if (member_cell(rule, "name") != name) continue;
    print_leaves(rule, json);
    return ExitCode::done;
  }
  return with_remedy(Error{Errc::not_found, "there is no rule '" + name + "'"}, which_rules);
}

constexpr const char* disabled_help =
    "Messages published while a rule is disabled are acknowledged but never added to its stream. "
    "Existing records stay, and readers and sinks continue. The change is in effect on every shard "
    "and node when the command returns, and survives restarts. An unreachable node applies it when "
    "it returns.";

Outcome run_change(ControlClient& broker, bool json, const std::string& name, bool enabled) {
  const auto told = broker.call(
      {.method = "POST",
       .path = "/v1/rules/" + percent_encode(name) + (enabled ? "/enable" : "/disable")});
  if (!told) return with_remedy(told.error(), which_rules);
  for (const Json& node : find_member(*told, "missing")) {
    print_error("node " + broker.members().label(node) +
                " is unreachable: it applies the change when it returns");
  }
  print_answer(
      *told, json,
      "rule " + name +
          (enabled ? ": enabled\n" : ": disabled; new messages are not added to its stream\n"));
  return ExitCode::done;
}

void add_change(CLI::App& rule, Invocation& invocation, bool enabled, const char* help) {
  const char* const change = enabled ? "enable" : "disable";
  const auto name = std::make_shared<std::string>();
  const std::string example = std::string{"rule "} + change + " report\n\n" + disabled_help;
  const auto run = [name, enabled](ControlClient& broker, bool json) {
    return run_change(broker, json, *name, enabled);
  };
  CLI::App& command = add_api_command(rule, invocation, {change, help, example.c_str(), run});
  add_required(command, "rule", *name, "Rule name")->type_name("NAME");
}

}  // namespace

void add_rule_command(CLI::App& app, Invocation& invocation) {
  CLI::App& rule =
      add_command_group(app, "rule", "List, define, test, enable or disable rules",
                        "rule test -t vehicles/car-0001/telemetry -m '{\"speed\":42}'");
  add_api_command(rule, invocation,
                  {"list", "List the active rules with their message counts since startup",
                   "rule list", list_rules});
  const auto name = std::make_shared<std::string>();
  CLI::App& stat = add_api_command(
      rule, invocation,
      {"stat", "Show all counters of one rule", "rule stat report", with_options(run_stat, name)});
  add_required(stat, "rule", *name, "Rule name")->type_name("NAME");
  add_change(rule, invocation, true, "Enable a disabled rule");
  add_change(rule, invocation, false, "Disable a rule until it is enabled again");
  CLI::App* test = rule.add_subcommand("test", "Test the rules on a message, without a broker");
  invocation.declare_offline(*test, uses_files);
  const auto options = std::make_shared<RuleOptions>();
  test->footer(
      "Example: naru rule test --config naru.conf -t report/7 -m '{\"device_no\":\"A7\"}'\n\n"
      "For each rule, prints the matching filter, the stream, the key and the resulting records, "
      "or why the message is skipped or a dead letter. For a rule with `to $state`, it also prints "
      "the state and the position of a new device after this message. Without -m or -f, reads the "
      "payload from standard "
      "input. Exits with status 0 if a rule accepts the message, 1 if none does or it is a dead "
      "letter, and 2 if the configuration is invalid.");
  add_nonempty(*test, "rule", "NAME", options->rule, "Test only this rule");
  add_nonempty(*test, "-c,--config", "FILE", options->config, "Configuration file with the rules")
      ->capture_default_str();
  test->add_option("-t,--topic", options->topic, "The message's topic")
      ->required()
      ->check(fault_of_topic);
  CLI::Option* text =
      test->add_option("-m,--message,--payload", options->text, "The message's payload");
  add_nonempty(*test, "-f,--file", "FILE", options->file, "Read the payload from this file")
      ->excludes(text);
  CLI::Option* base64 =
      test->add_flag("--base64", options->is_base64, "Decode the payload from base64");
  test->add_flag("--hex", options->is_hex, "Decode the payload from hexadecimal")->excludes(base64);
  test->add_option("-i,--id", options->client_id, "Client id of the publisher")
      ->type_name("CLIENT_ID")
      ->capture_default_str();
  test->add_option("-u,--username", options->username, "User name of the publisher");
  test->add_option("-q,--qos", options->qos, "Quality of service: 0, 1 or 2")
      ->check(CLI::Range(0, 2))
      ->capture_default_str();
  test->add_flag("-r,--retain", options->retain, "Set the retain flag");
  test->add_option("--property", options->properties, "A user property (MQTT 5); may be repeated")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false);
  test->add_option("--expiry", options->expiry_s, "Message Expiry Interval (MQTT 5)")
      ->type_name("SECONDS")
      ->transform(seconds_between(1, most_seconds));
  test->callback([&invocation, options, text] {
    options->has_text = text->count() > 0;
    invocation.run = [&invocation, options] { return run_test(invocation, *options); };
  });
}

}  // namespace naru::tools
