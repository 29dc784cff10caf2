#include "broker/app/command_line.hpp"

#include <algorithm>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <sstream>

#include <CLI/CLI.hpp>

#include "broker/app/access/listener_check.hpp"
#include "broker/app/reload/config_check.hpp"
#include "broker/app/reload/migration_notices.hpp"
#include "broker/app/restore_drill.hpp"
#include "broker/app/written_files.hpp"
#include "broker/config/api_config.hpp"
#include "broker/config/builtin_streams.hpp"
#include "broker/config/config_notices.hpp"
#include "broker/config/embedded_configuration.hpp"
#include "broker/config/path_notice.hpp"
#include "broker/services/metrics/metrics.hpp"
#include "storage/base/build_name.hpp"
#include "storage/base/limits.hpp"
#include "storage/base/log.hpp"

namespace naru::broker {

namespace {

struct Arguments {
  std::string file, data, port_file, api_socket, api_listen, behaviour;
  std::vector<std::string> listen;
  bool check = false, dump = false, metrics = false, verbose = false, is_drill = false;
};

// An unset variable of a script makes an empty argument, which is never meant.
std::string refuse_empty(const std::string& text) {
  return text.empty() ? "must not be empty" : "";
}

std::string refuse_blanks(const std::string& text) {
  const bool is_word = !text.empty() && std::ranges::all_of(text, [](char c) {
    return static_cast<unsigned char>(c) > ' ';
  });
  return is_word ? "" : "'" + text + "' is not a valid [ADDRESS:]PORT";
}

void describe(CLI::App& app, Arguments& arguments) {
  app.name("narud");
  app.description(
      "narud: an MQTT broker for vehicles and devices. Acknowledged messages are on disk.\n"
      "Example: narud -c /etc/naru/naru.conf --data /var/lib/naru");
  app.set_version_flag("--version", std::string{"narud "} + build_name());
  const auto add = [&app](const char* name, std::string& value, const char* help) {
    app.add_option(name, value, help)->check(refuse_empty);
  };
  add("-c,--config", arguments.file, "Read this configuration file (mosquitto.conf syntax)");
  add("--data", arguments.data,
      "Use this data directory instead of persistence_location (default: ./var)");
  app.add_option("-p,--listen", arguments.listen,
                 "Listen on [ADDRESS:]PORT instead of the configured listeners; auto or 0 picks a "
                 "free port")
      ->check(refuse_blanks);
  add("--port-file", arguments.port_file,
      "Write ADDRESS, tab, PORT for each listener to this file once all are open");
  add("--api-socket", arguments.api_socket, "Serve the control API on this Unix socket");
  app.add_option("--api-listen", arguments.api_listen,
                 "Also serve the API on [ADDRESS:]PORT, without TLS; auto or 0 picks a free port")
      ->check(refuse_blanks);
  app.add_option("--behaviour", arguments.behaviour,
                 "Accept 0.3, 0.4 or 0.5 without effect, as the option behaviour does")
      ->envname("NARU_BEHAVIOUR");
  app.add_flag("-v,--verbose", arguments.verbose, "Log everything, as log_type all does");
  // Of mosquitto, whose scripts know it; not in the help.
  app.add_flag_callback(
         "-d",
         [] {
           throw CLI::ValidationError(
               "-d", "narud always runs in the foreground: omit -d, and use systemd or '&'");
         })
      ->group("");
  app.add_flag("--drill", arguments.is_drill,
               "Try restored data: start no sink, source or bridge, and contact no other node");
  app.add_flag("--check", arguments.check, "Check the configuration; exit 0 if valid, 2 if not");
  app.add_flag("--dump", arguments.dump, "Print the effective configuration and exit");
  app.add_flag("--metrics-reference", arguments.metrics,
               "Print the metrics reference as Markdown and exit");
}

// [ADDRESS:]PORT or auto, as a line of configuration.
std::string listener_line(const std::string& text) {
  const std::size_t colon = text.rfind(':');
  std::string port = colon == std::string::npos ? text : text.substr(colon + 1);
  if (port == "0") port = "auto";  // In a configuration 0 stands before the path of a socket.
  std::string address = colon == std::string::npos ? "127.0.0.1" : text.substr(0, colon);
  if (address.starts_with('[') && address.ends_with(']')) {
    address = address.substr(1, address.size() - 2);
  }
  return "listener " + port + ' ' + address + '\n';
}

void print_problems(const std::vector<Problem>& problems) {
  for (const Problem& each : problems) {
    const Severity harmless =
        each.kind == Problem::Kind::notice ? Severity::notice : Severity::warning;
    say(each.kind == Problem::Kind::error ? Severity::error : harmless, to_string(each));
  }
}

// Help and version are what was asked for; else it says what is wrong with the arguments.
int end_of_parsing(const CLI::App& app, const CLI::ParseError& error) {
  std::ostringstream out, fault;
  const int code = app.exit(error, out, fault);
  std::cout << out.str();
  say(Severity::error, fault.str());
  return code == 0 ? 0 : 2;
}

ConfigOutcome load(const Arguments& arguments) {
  if (!arguments.file.empty()) return load_config(arguments.file);
  std::string text{embedded_configuration};
  return parse_config({"(built in)", text});
}

void add_errors(const ConfigOutcome& of_argument, ConfigOutcome& outcome) {
  std::ranges::copy_if(of_argument.problems, std::back_inserter(outcome.problems),
                       [](const auto& each) { return each.kind == Problem::Kind::error; });
}

// In place of those of the file; what was said of them does not count any more.
void replace_listeners(const Arguments& arguments, ConfigOutcome& outcome) {
  std::string lines;
  for (const std::string& each : arguments.listen) lines += listener_line(each);
  const ConfigOutcome listeners = parse_config({"--listen", lines});
  auto& problems = outcome.problems;
  if (!listeners.ok()) return add_errors(listeners, outcome);
  Config& config = outcome.config;
  const std::string place = arguments.file.empty() ? "--listen" : arguments.file;
  const auto before = notices_of_listeners(config, place);
  std::erase_if(problems, [&](const Problem& each) {
    return std::find(before.begin(), before.end(), each) != before.end();
  });
  config.listeners = listeners.config.listeners;
  // Where nobody has said who may come in, only this machine may.
  if (!config.places.by_key.contains("allow_anonymous")) {
    for (ListenerConfig& each : config.listeners) {
      each.allow_anonymous = is_loopback(each.address) && !proves_users(config, each);
    }
  }
  if (!outcome.ok()) return;
  for (Problem& each : notices_of_listeners(config, place)) problems.push_back(std::move(each));
}

void add_api_listener(const Arguments& arguments, ConfigOutcome& outcome) {
  const ConfigOutcome added =
      parse_config({"--api-listen", listener_line(arguments.api_listen) + "protocol http_api\n"});
  add_errors(added, outcome);
  if (!added.ok()) return;
  std::ranges::move(notices_of_api_listeners(added.config, "--api-listen"),
                    std::back_inserter(outcome.problems));
  outcome.config.listeners.push_back(added.config.listeners.back());
  add_builtin_streams(outcome.config);
}

void replace_behaviour(const Arguments& arguments, ConfigOutcome& outcome) {
  const ConfigOutcome read = parse_config({"--behaviour", "behaviour " + arguments.behaviour});
  add_errors(read, outcome);
  outcome.config.behaviour = read.config.behaviour;
}

void add_path_notices(const Arguments& arguments, std::vector<Problem>& problems) {
  const auto check = [&](const char* flag, std::string_view key, const std::string& value) {
    std::string text = notice_of_path(key, value);
    if (!text.empty()) problems.push_back({Problem::Kind::notice, flag, 0, std::move(text)});
  };
  check("--data", "persistence_location", arguments.data);
  check("--api-socket", "api_socket", arguments.api_socket);
  check("--port-file", "port_file", arguments.port_file);
}

// What file and arguments say together.
ConfigOutcome make_config(const Arguments& arguments) {
  ConfigOutcome outcome = load(arguments);
  Config& config = outcome.config;
  if (!arguments.listen.empty()) replace_listeners(arguments, outcome);
  if (!arguments.api_listen.empty()) add_api_listener(arguments, outcome);
  if (!arguments.behaviour.empty()) replace_behaviour(arguments, outcome);
  auto& places = config.places.by_key;
  if (!arguments.data.empty()) {
    set_data_directory(config, arguments.data);
    places["persistence_location"] = {"--data", 0};
  }
  if (arguments.verbose) config.log_type = {LogType::all};
  if (!arguments.api_socket.empty()) config.api_socket = arguments.api_socket;
  if (arguments.api_socket.size() > limits::unix_path_bytes) {
    outcome.problems.push_back({Problem::Kind::error, "--api-socket", 0,
                                "the path is longer than 107 bytes; choose a shorter one"});
  }
  if (!arguments.port_file.empty()) {
    config.port_file = arguments.port_file;
    places["port_file"] = {"--port-file", 0};
  }
  add_path_notices(arguments, outcome.problems);
  if (arguments.is_drill) isolate_for_drill(outcome);
  return outcome;
}

// written_too: also what the start that is not to come would write and open.
bool print_file_problems(const Config& config, bool written_too) {
  const NamedFiles found = check_named_files(config);
  for (const std::string& fault : found.faults) say(Severity::error, fault);
  print_problems(found.notices);
  if (!written_too) return found.faults.empty();
  std::vector<Problem> written = problems_of_written_files(config);
  std::ranges::move(problems_of_listeners(config), std::back_inserter(written));
  print_problems(written);
  return found.faults.empty() && !has_errors(written);
}

// For a first start, without a configuration file or a data directory.
void print_first_steps(const Arguments& arguments, const Config& config) {
  if (!arguments.file.empty() || !arguments.data.empty()) return;
  std::error_code ignored;
  const auto directory = std::filesystem::absolute(config.persistence_location, ignored);
  say(Severity::notice, "narud: keeping data in " + directory.lexically_normal().string() +
                            "; choose another directory with --data");
  if (arguments.api_listen.empty()) {
    say(Severity::notice,
        "narud: for the dashboard, add --api-listen 8080, open http://127.0.0.1:8080/ and log in "
        "with a token from `naru token create me --role operator`");
  }
}

}  // namespace

CommandLine read_command_line(int argc, char** argv) {
  CLI::App app;
  Arguments arguments;
  describe(app, arguments);
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return {std::nullopt, {}, end_of_parsing(app, error)};
  }
  if (arguments.metrics) {
    std::cout << metrics_reference();
    return {std::nullopt, {}, 0};
  }
  ConfigOutcome outcome = make_config(arguments);
  print_problems(outcome.problems);
  if (arguments.dump && outcome.ok()) {
    std::cout << dump(outcome.config);
    return {std::nullopt, {}, 0};
  }
  // Also where a line is wrong: whoever mends it need not come back for the next.
  const bool files_are_good = print_file_problems(outcome.config, arguments.check);
  if (!outcome.ok() || !files_are_good) return {std::nullopt, {}, 2};
  if (arguments.check) {
    print_problems(migration_notices(outcome.config, arguments.file));
    std::cout << "the configuration is valid\n";
    return {std::nullopt, {}, 0};
  }
  print_first_steps(arguments, outcome.config);
  return {std::move(outcome.config), [arguments] { return make_config(arguments); }, 0,
          arguments.is_drill, arguments.file};
}

}  // namespace naru::broker
