// tools/naru/manage/definition_commands.cpp
//
// `naru user`, `acl`, `alert`, `trip`, `zone` and `mapping`, and the subcommands of `naru rule`,
// `naru stream` and `naru sinks` that define one.
#include <map>
#include <memory>

#include <CLI/CLI.hpp>

#include "broker/auth/password_hash.hpp"
#include "broker/config/rule_config.hpp"
#include "broker/text/pasted_bytes.hpp"
#include "broker/text/saved_text.hpp"
#include "broker/text/utf8.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/confirmation.hpp"
#include "tools/naru/cli/file_argument.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/password_input.hpp"
#include "tools/naru/manage/alert_commands.hpp"
#include "tools/naru/manage/option_edit.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

struct DefinitionOptions {
  std::string collection, noun, name;
  std::map<std::string, std::vector<std::string>> fields{};
  bool scram = false;
  std::vector<std::string> assignments{};  // KEY=VALUE, for the options of a sink.
  // Set for the kinds of definition whose change can give up data.
  std::optional<RecordLoss> (*find_loss)(ControlClient&, const std::string& name,
                                         const Json& body) = nullptr;
  Confirmation confirmation{};
  OptionEdit edit{};

  std::string path() const { return "/v1/" + collection + "/" + percent_encode(name); }
};

struct DefinitionField {
  const char* key;  // In JSON. The flag has '-' for '_'.
  const char* help;
  bool is_required = false, repeats = false;
  std::vector<std::string> stored_as{};  // Its keys in the definition, if they differ from `key`.
};

// Returns what the change gives up, once that is confirmed. `body` is null for a deletion.
Result<std::optional<RecordLoss>> confirm_loss(ControlClient& broker,
                                               const DefinitionOptions& options, const Json& body) {
  std::optional<RecordLoss> loss;
  if (options.find_loss != nullptr) loss = options.find_loss(broker, options.name, body);
  if (loss) {
    if (const auto meant = options.confirmation.require(broker, loss->expected); !meant)
      return meant.error();
  }
  return loss;
}

Outcome report_change(ControlClient& broker, bool json, const DefinitionOptions& options,
                      const Result<Json>& answer, const std::optional<RecordLoss>& loss) {
  if (!answer) return answer.error();
  const char* const outcome = answer->contains("deleted") ? " is deleted\n" : " is in force\n";
  print_answer(*answer, json, options.noun + " " + printable(options.name) + outcome);
  if (loss) print_error(loss->done);
  print_warnings(*answer);
  warn_of_unreached_nodes(broker, *answer);
  return ExitCode::done;
}

// If `to_body` is set, it turns the edited options into the body of the request.
Outcome save_definition(ControlClient& broker, bool json, const DefinitionOptions& options,
                        const Json& named, const std::function<Json(Json)>& to_body = nullptr) {
  std::optional<RecordLoss> loss;
  const auto prepare = [&](Json body) -> Result<Json> {
    if (to_body) body = to_body(std::move(body));
    auto confirmed = confirm_loss(broker, options, body);
    if (!confirmed) return confirmed.error();
    loss = std::move(*confirmed);
    return body;
  };
  const Result<Json> answer =
      save_edit(broker, {.path = options.path(), .prepare = prepare}, options.edit, named);
  return report_change(broker, json, options, answer, loss);
}

// Replaces proto_file by the file's content, because the broker reads no file for the API.
Result<void> attach_schema(Json& rule) {
  const Result<Bytes> source = read_file(rule.at("proto_file").get<std::string>());
  if (!source) return source.error();
  rule.erase("proto_file");
  const auto is_control = [](unsigned char each) { return each < ' '; };
  const Bytes one_line = broker::without_white_space(*source);
  if (std::ranges::none_of(one_line, is_control) && broker::is_utf8(one_line)) {
    rule["proto"] = *source;
  } else {
    rule["proto_descriptor_set"] = encode_base64(*source);
  }
  return {};
}

Json named_options(const DefinitionOptions& options) {
  Json named = Json::object();
  for (const auto& [key, values] : options.fields) {
    if (!values.empty()) named[key] = values.size() == 1 ? Json(values.front()) : Json(values);
  }
  return named;
}

Outcome set_definition(ControlClient& broker, bool json, const DefinitionOptions& options) {
  Json named = named_options(options);
  if (options.collection == "rules" && named.contains("proto_file")) {
    if (const Result<void> attached = attach_schema(named); !attached) return attached.error();
  }
  return save_definition(broker, json, options, named);
}

// The broker shortens a retention only if the request names the new one.
Outcome set_stream(ControlClient& broker, bool json, const DefinitionOptions& options) {
  return save_definition(broker, json, options, named_options(options), [&options](Json body) {
    if (options.edit.unsets("retention"))
      body["retention"] = find_option(broker::stream_options(), "retention")->spec.default_text;
    return body;
  });
}

Outcome set_sink(ControlClient& broker, bool json, const DefinitionOptions& options) {
  DefinitionOptions sink = options;
  for (const std::string& each : options.assignments) {
    const std::size_t equals = each.find('=');
    sink.fields[each.substr(0, equals)].push_back(each.substr(equals + 1));
  }
  return set_definition(broker, json, sink);
}

Outcome set_zone(ControlClient& broker, bool json, const DefinitionOptions& options) {
  Json named = Json::object();
  for (const std::string& file : options.fields.at("file")) {
    Result<Bytes> text = read_file(file);
    if (text) text = broker::decode_saved_text(*text);
    if (!text) return text.error();
    // Parsing drops the indentation. The broker names the fault of a text that is not JSON.
    named["geojson"] = read_json(*text).value_or(Json(*text));
  }
  for (const std::string& margin : options.fields.at("margin")) {
    named["margin_m"] = read_json(margin).value_or(Json(margin));
  }
  return save_definition(broker, json, options, named);
}

// Only the hash leaves this machine.
Outcome set_user(ControlClient& broker, bool json, const DefinitionOptions& options) {
  const auto password = read_password();
  if (!password) return password.error();
  const Json named = options.scram ? Json{{"scram", true}} : Json::object();
  return save_definition(broker, json, options, named, [&password](const Json& user) {
    const Bytes salt = broker::make_salt();
    const auto hash = user.contains("scram") ? broker::hash_for_scram(*password, salt)
                                             : broker::hash_password(*password, salt);
    return Json{{"password_hash", broker::format_password_hash(hash)}};
  });
}

std::optional<RecordLoss> loss_of_user_change(ControlClient& /*broker*/, const std::string& name,
                                              const Json& body) {
  if (!body.is_null()) return std::nullopt;
  const std::string user = "the user " + in_quotes(name);
  return RecordLoss{user + " would lose its password and its connections",
                    user + " has lost its password and its connections"};
}

Outcome delete_definition(ControlClient& broker, bool json, const DefinitionOptions& options) {
  const auto loss = confirm_loss(broker, options, Json{});
  if (!loss) return loss.error();
  const Result<Json> answer =
      broker.call({.method = "DELETE", .path = options.path(), .limit = cluster_change_time});
  return report_change(broker, json, options, answer, *loss);
}

Outcome show_definition(ControlClient& broker, bool json, const DefinitionOptions& options) {
  const auto definition = broker.get(options.path());
  if (!definition) return definition.error();
  print_object(*definition, json);
  return ExitCode::done;
}

void print_problems(const Json& definitions) {
  for (const Json& each : definitions) {
    if (each.contains("problem")) print_error(member_cell(each, "problem"));
    print_warnings(each);
  }
}

// An option that may be repeated is a string or an array of strings.
std::string names_cell(const Json& element, std::string_view path) {
  std::string names;
  for (const Json& each : find_member(element, path))
    names +=
        (names.empty() ? "" : ",") + (each.is_string() ? each.get<std::string>() : each.dump());
  return names.empty() ? "-" : names;
}

Outcome list_definitions(ControlClient& broker, bool json, const DefinitionOptions& options) {
  const auto list = collect_pages(
      broker,
      {.path = "/v1/" + options.collection + "?", .name = options.collection, .page_max = 200});
  if (!list) return list.error();
  std::vector<Column> columns{{"NAME", "name"}};
  if (options.collection == "acl")
    columns.insert(columns.end(), {{"USER", "user"}, {"ACCESS", "access"}, {"TOPIC", "topic"}});
  if (options.collection == "mappings") {
    columns.insert(
        columns.end(),
        {{"MATCH", "match", names_cell}, {"COMMAND", "command", names_cell}, {"TOPIC", "topic"}});
  }
  print_list(*list, columns, json);
  print_problems(*list);
  return ExitCode::done;
}

Outcome list_in_force(ControlClient& broker, bool json, const DefinitionOptions& options) {
  static const std::map<std::string, std::vector<Column>> columns{
      {"alerts",
       {{"NAME", "name"},
        {"SOURCE", "source"},
        {"WHEN", "when"},
        {"CLEAR", "clear"},
        {"FOR", "for"},
        {"SILENT", "silent"},
        {"MATCH", "match"}}},
      {"trips",
       {{"NAME", "name"},
        {"SOURCE", "source"},
        {"BEGIN", "begin"},
        {"END", "end"},
        {"FOR", "for"},
        {"MATCH", "match"}}},
      {"zones",
       {{"NAME", "name"}, {"SOURCE", "source"}, {"FEATURES", "features"}, {"MARGIN", "margin_m"}}}};
  const auto answer = broker.get("/v1/" + options.collection);
  if (!answer) return answer.error();
  const Json list = find_member(*answer, options.collection);
  print_list(list, columns.at(options.collection), json);
  print_problems(list);
  return ExitCode::done;
}

// The subcommands for one kind of definition.
struct DefinitionCommands {
  CLI::App& parent;
  Invocation& invocation;
  std::shared_ptr<DefinitionOptions> options;

  using Run = Outcome (*)(ControlClient&, bool, const DefinitionOptions&);
  CLI::App& add(const char* name, const char* help, const char* example, Run run) const {
    CLI::App& command =
        add_api_command(parent, invocation, {name, help, example, with_options(run, options)});
    if (run != list_definitions && run != list_in_force)
      add_required(command, "name", options->name, "Name of the " + options->noun);
    if (options->find_loss != nullptr && run != show_definition)
      options->confirmation.add_flag(command);
    return command;
  }

  CLI::App& add_set(const char* help, const char* example,
                    const std::vector<DefinitionField>& fields, Run run = set_definition) const {
    CLI::App& command = add("set", help, example, run);
    if (options->find_loss == nullptr) options->confirmation.add_flag(command);
    std::vector<EditableOption> editable;
    for (const DefinitionField& field : fields) {
      std::string flag = field.key;
      std::ranges::replace(flag, '_', '-');
      CLI::Option* const option = command.add_option(
          "--" + flag, options->fields[field.key],
          std::string{field.help} + (field.is_required ? " (required to create it)" : ""));
      option->allow_extra_args(false);
      if (!field.repeats) option->expected(1);
      editable.push_back({std::move(flag), field.stored_as, field.is_required});
      if (field.stored_as.empty()) editable.back().keys = {field.key};
    }
    options->edit.add_flags(command, std::move(editable), run == set_sink);
    return command;
  }
};

DefinitionCommands commands_under(CLI::App& parent, Invocation& invocation, const char* collection,
                                  const char* noun) {
  return {parent, invocation,
          std::make_shared<DefinitionOptions>(DefinitionOptions{collection, noun, {}})};
}

void add_user_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group = add_command_group(app, "user", "Manage MQTT users for the whole cluster",
                                      "user set car-0001");
  const DefinitionCommands users = commands_under(group, invocation, "users", "user");
  CLI::App& set = users.add(
      "set", "Create a user or change its password, which is asked for or read from a pipe",
      "user set car-0001 < password.txt", set_user);
  set.add_flag("--scram", users.options->scram,
               "Permit SCRAM-SHA-256 as well as the plain password");
  users.options->edit.add_flags(set, {{"scram", {"scram"}}});
  users.add("list", "List the users that were defined through the API", "user list",
            list_definitions);
  users.options->find_loss = loss_of_user_change;
  users.add("delete", "Delete a user and disconnect its clients", "user delete car-0001",
            delete_definition);
}

void add_acl_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group =
      add_command_group(app, "acl", "Manage ACL entries for the whole cluster",
                        "acl set own-topics --access readwrite --topic 'vehicles/%c/#'");
  const DefinitionCommands entries = commands_under(group, invocation, "acl", "ACL entry");
  entries.add_set(
      "Create or change an ACL entry",
      "acl set backend --user backend --access read --topic 'vehicles/#'",
      {{"user", "Apply to this user (default: to every client, with %c and %u expanded)"},
       {"access", "read, write, readwrite or deny", true},
       {"topic", "Topic filter", true}});
  entries.add("list", "List the entries that were defined through the API", "acl list",
              list_definitions);
  entries.add("delete", "Delete an ACL entry", "acl delete backend", delete_definition);
}

void add_mapping_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group = add_command_group(
      app, "mapping", "Map commands to the topics of devices such as Tasmota", "mapping list");
  const DefinitionCommands mappings = commands_under(group, invocation, "mappings", "mapping");
  mappings.add_set(
      "Create or change a mapping on all nodes",
      "mapping set plugs --match 'plug*' --topic 'cmnd/${device}/${command.name}'",
      {{"match", "Pattern of device ids; may be repeated", true, true},
       {"command", "Command name; may be repeated (default: all)", false, true},
       {"topic", "Template of the topic", true},
       {"payload", "Template of the payload (default: the command's payload)"},
       {"result", "Topic filter of the result, such as 'stat/${device}/RESULT'"},
       {"succeeded_when", "Condition on the result for success"},
       {"failed_when", "Condition on the result for failure"},
       {"via", "User and client id of the program that serves the devices"},
       {"availability", "Topic filter of that program's online and offline messages"}});
  mappings.add("list", "List the mappings that were defined through the API", "mapping list",
               list_definitions);
  mappings.add("show", "Show a mapping that was defined through the API", "mapping show plugs",
               show_definition);
  mappings.add("delete", "Delete a mapping that was defined through the API",
               "mapping delete plugs", delete_definition);
}

void add_sink_definitions(CLI::App& group, Invocation& invocation) {
  const DefinitionCommands sinks = commands_under(group, invocation, "sinks", "sink");
  sinks.options->find_loss = loss_of_sink_change;
  const auto check_assignment = [](const std::string& text) -> std::string {
    return text.find('=') == std::string::npos ? "expected KEY=VALUE" : "";
  };
  sinks
      .add_set("Create or change a sink on all nodes",
               "sinks set backend --kind http --from alerts url=https://example.com/alerts",
               {{"kind", "Kind of sink, such as http, kafka, postgres or s3", true},
                {"from", "Stream to deliver", true}},
               set_sink)
      .add_option("options", sinks.options->assignments,
                  "Options of the sink's section; write a secret as '${secret:NAME}'")
      ->type_name("KEY=VALUE")
      ->check(check_assignment);
  sinks.add("show", "Show a sink that was defined through the API", "sinks show backend",
            show_definition);
  sinks.add("delete", "Delete a sink that was defined through the API", "sinks delete backend",
            delete_definition);
}

void add_alert_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group =
      add_command_group(app, "alert", "Define, try and acknowledge alerts", "alert open");
  const DefinitionCommands alerts = commands_under(group, invocation, "alerts", "alert");
  std::vector<DefinitionField> fields;
  for (const auto& [key, help] : alert_flags) fields.push_back({key, help});
  alerts.add_set("Create or change an alert on all nodes",
                 "alert set low-battery --when 'battery < 20' --clear 'battery > 25'", fields);
  alerts.add("list", "List the definitions of alerts", "alert list", list_in_force);
  alerts.add("show", "Show an alert that was defined through the API", "alert show low-battery",
             show_definition);
  alerts.add("delete", "Delete an alert that was defined through the API",
             "alert delete low-battery", delete_definition);
  add_alert_operations(group, invocation);
}

void add_trip_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group =
      add_command_group(app, "trip", "Define trips, and list or end the open ones", "trip list");
  const DefinitionCommands trips = commands_under(group, invocation, "trips", "trip");
  trips.add_set("Create or change a trip definition on all nodes",
                "trip set drive --begin 'speed > 0' --for 5m",
                {{"begin", "Condition on the device's state that begins a trip", true},
                 {"end", "Condition that ends it (default: the negation of --begin)"},
                 {"for", "How long --end must hold, such as 5m"},
                 {"silent",
                  "End it after this long without reports or a fix (default: 15m if a condition "
                  "reads the speed)"},
                 {"odometer", "Expression for the odometer, in metres"},
                 {"tags", "Keys of the tags that each trip carries, such as rental"},
                 {"speed", "Expression for the top speed (default: speed)"},
                 {"match", "Pattern of device ids, such as 'van-*'"}});
  trips.add("list", "List the trip definitions", "trip list", list_in_force);
  trips.add("show", "Show a trip definition that was made through the API", "trip show drive",
            show_definition);
  trips.add("delete", "Delete a trip definition that was made through the API", "trip delete drive",
            delete_definition);
  add_trip_operations(group, invocation);
}

void add_zone_command(CLI::App& app, Invocation& invocation) {
  CLI::App& group =
      add_command_group(app, "zone", "Manage the zones that in_zone() tests", "zone list");
  const DefinitionCommands zones = commands_under(group, invocation, "zones", "zone");
  zones.add_set(
      "Create or change a zone on all nodes", "zone set depot --file depot.geojson --margin 30",
      {{"file", "Local GeoJSON, GBFS or MDS file to send", true, false, {"geojson"}},
       {"margin", "Margin against the drift of positions, in metres", false, false, {"margin_m"}}},
      set_zone);
  zones.add("list", "List the zones", "zone list", list_in_force);
  zones.add("show", "Show a zone that was defined through the API", "zone show depot",
            show_definition);
  zones.add("delete", "Delete a zone that was defined through the API", "zone delete depot",
            delete_definition);
}

}  // namespace

void add_definition_commands(CLI::App& app, Invocation& invocation) {
  add_user_command(app, invocation);
  add_acl_command(app, invocation);
  add_alert_command(app, invocation);
  add_trip_command(app, invocation);
  add_zone_command(app, invocation);
  add_mapping_command(app, invocation);
  add_sink_definitions(*app.get_subcommand("sinks"), invocation);

  const DefinitionCommands rules =
      commands_under(*app.get_subcommand("rule"), invocation, "rules", "rule");
  rules.add_set(
      "Create or change a rule on all nodes",
      "rule set speeding --from 'vehicles/+/telemetry' --where 'speed > 130' --to speeding",
      {{"from", "Topic filter; may be repeated", true, true},
       {"to", "Stream, or $state", true},
       {"where", "Condition that a message must satisfy"},
       {"select", "Fields of the record; may be repeated", false, true},
       {"key", "Template of the record's key"},
       {"time", "With $state: expression for the time of measurement"},
       {"time_zone", "Zone of times that state none, such as Asia/Seoul or +09:00"},
       {"position", "With $state: 'LATITUDE, LONGITUDE', or one expression for both"},
       {"split", "Array whose elements become records"},
       {"each_where", "Condition that an element must satisfy"},
       {"each_select", "Fields of an element's record; may be repeated", false, true},
       {"each_key", "Template of each element's key, for a message with many devices"},
       {"transient", "With $state: fields that are true of one message only"},
       {"pace", "Interval between split records"},
       {"payload", "json, cbor, msgpack, raw or protobuf"},
       {"compression", "none, auto, gzip, zstd, lz4 or snappy"},
       {"proto_file",
        "Local .proto file or descriptor set to send with the rule",
        false,
        false,
        {"proto", "proto_descriptor_set"}},
       {"proto_message", "Protobuf message type of the payload"}});
  rules.add("show", "Show a rule that was defined through the API", "rule show speeding",
            show_definition);
  rules.add("delete", "Delete a rule that was defined through the API", "rule delete speeding",
            delete_definition);

  const DefinitionCommands streams =
      commands_under(*app.get_subcommand("stream"), invocation, "streams", "stream");
  streams.options->find_loss = loss_of_stream_change;
  streams.add_set(
      "Create or change a stream on all nodes", "stream set speeding --retention 7d",
      {{"retention", "How long a record is kept"},
       {"retention_bytes", "Maximum size"},
       {"wait_for_sinks", "false deletes old records even if a sink has not sent them"},
       {"follow_disk", "true gives up the oldest sent records when the disk is short of space"},
       {"keys_max", "Maximum of distinct keys"}},
      set_stream);
  streams.add("delete", "Delete a stream that was defined through the API, with its records",
              "stream delete speeding", delete_definition);
}

}  // namespace naru::tools
