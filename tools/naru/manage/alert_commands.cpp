// tools/naru/manage/alert_commands.cpp
#include "tools/naru/manage/alert_commands.hpp"

#include <map>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/known_names.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

struct AlertOptions {
  std::string alert, trip, device;
  std::map<std::string, std::string> definition, trial;  // By JSON field; empty if not given.
};

Outcome list_open_alerts(ControlClient& broker, bool json, const AlertOptions& options) {
  warn_if_undefined(broker, "alerts", options.alert);
  warn_if_unknown_device(broker, options.device);
  std::string path = "/v1/open-alerts?";
  if (!options.alert.empty()) path += "alert=" + percent_encode(options.alert) + "&";
  if (!options.device.empty()) path += "device=" + percent_encode(options.device) + "&";
  return print_pages(broker, {.path = path, .name = "alerts"},
                     {{"DEVICE", "device"},
                      {"ALERT", "alert"},
                      {"RAISED", "raised_at"},
                      {"ACKNOWLEDGED BY", "acknowledged_by"},
                      {"VALUES", "values"}},
                     json);
}

Outcome acknowledge_alert(ControlClient& broker, bool json, const AlertOptions& options) {
  const auto alert =
      broker.call({.method = "POST",
                   .path = "/v1/devices/" + percent_encode(options.device) + "/alerts/" +
                           percent_encode(options.alert) + "/acknowledge"});
  if (!alert) return alert.error();
  print_object(*alert, json);
  return ExitCode::done;
}

Outcome list_open_trips(ControlClient& broker, bool json, const AlertOptions& options) {
  warn_if_undefined(broker, "trips", options.trip);
  warn_if_unknown_device(broker, options.device);
  std::string path = "/v1/open-trips?";
  if (!options.trip.empty()) path += "trip=" + percent_encode(options.trip) + "&";
  if (!options.device.empty()) path += "device=" + percent_encode(options.device) + "&";
  return print_pages(broker, {.path = path, .name = "trips"},
                     {{"DEVICE", "device"},
                      {"TRIP", "trip"},
                      {"STARTED", "started_at"},
                      {"METRES", "distance_m", distance_cell},
                      {"TAGS", "tags"}},
                     json);
}

Outcome end_open_trip(ControlClient& broker, bool json, const AlertOptions& options) {
  const auto trip = broker.call({.method = "POST",
                                 .path = "/v1/devices/" + percent_encode(options.device) +
                                         "/trips/" + percent_encode(options.trip) + "/end"});
  if (!trip) return trip.error();
  print_object(*trip, json);
  return ExitCode::done;
}

void print_alert_trial(const Json& result) {
  print_list(result.at("events"),
             {{"TIME", "at"}, {"DEVICE", "device"}, {"EVENT", "event"}, {"VALUES", "values"}},
             false);
  print_error(member_cell(result, "raised") + " raised and " + member_cell(result, "cleared") +
              " cleared in " + member_cell(result, "samples") + " samples of stream " +
              member_cell(result, "stream"));
  if (result.at("samples") != 0) {
    for (const Json& field : result.at("unknown_fields"))
      print_error("no sample has the field " + field.get<std::string>() + "; check its spelling");
  }
  if (result.at("truncated").get<bool>()) {
    print_error("the trial stopped at its limit; narrow it with --from, --to or --device");
  }
}

Outcome try_alert(ControlClient& broker, bool json, const AlertOptions& options) {
  Json body{{"alert", Json::object()}};
  for (const auto& [key, value] : options.definition) {
    if (!value.empty()) body["alert"][key] = value;
  }
  for (const auto& [key, value] : options.trial) {
    if (value.empty()) continue;
    body[key] = value;
    if (key != "from" && key != "to") continue;
    const Result<WallMillis> time = parse_time(value, SystemClock{}.wall());
    if (!time) return time.error();
    body[key] = *time;
  }
  const auto result = broker.call({.method = "POST",
                                   .path = "/v1/alert-trials",
                                   .body = json_text(body),
                                   .limit = cluster_change_time});
  if (!result) return result.error();
  if (json) {
    print_json(*result);
  } else {
    print_alert_trial(*result);
  }
  return ExitCode::done;
}

}  // namespace

std::string distance_cell(const Json& trip, std::string_view path) {
  // A trip that release 0.3.0 has stored has no `distance_source`.
  const bool is_unknown = trip.contains("distance_source") && trip.at("distance_source").is_null();
  return is_unknown && output_shape(false) == Shape::aligned ? "-" : member_cell(trip, path);
}

void add_alert_operations(CLI::App& group, Invocation& invocation) {
  const auto options = std::make_shared<AlertOptions>();
  CLI::App& open =
      add_api_command(group, invocation,
                      {"open", "List the alerts that are raised and not yet cleared",
                       "alert open --alert low-battery", with_options(list_open_alerts, options)});
  open.add_option("--alert", options->alert, "List only this alert")->check(refuse_empty);
  open.add_option("--device", options->device, "List only this device")->check(refuse_empty);

  CLI::App& ack =
      add_api_command(group, invocation,
                      {"ack", "Acknowledge an open alert", "alert ack car-0001 low-battery",
                       with_options(acknowledge_alert, options)});
  add_required(ack, "device", options->device, "Id of the device");
  add_required(ack, "alert", options->alert, "Name of the alert");

  CLI::App& trial = add_api_command(
      group, invocation,
      {"try", "Show the events that an alert would have had on stored records",
       "alert try --when 'battery < 20' --from -6h", with_options(try_alert, options)});
  for (const auto& [key, help] : alert_flags) {
    std::string flag = std::string{"--"} + key;
    std::ranges::replace(flag, '_', '-');
    trial.add_option(flag, options->definition[key], help)->check(refuse_empty);
  }
  constexpr AlertFlag scope_flags[] = {
      {"stream", "Stream to read (default: one whose messages also feed the state)"},
      {"device", "Read only this device's records"},
      {"from", "Earliest time of receipt, in ISO 8601 or like -6h"},
      {"to", "Latest time of receipt"}};
  for (const auto& [key, help] : scope_flags) {
    trial.add_option(std::string{"--"} + key, options->trial[key], help)->check(refuse_empty);
  }
}

void add_trip_operations(CLI::App& group, Invocation& invocation) {
  const auto options = std::make_shared<AlertOptions>();
  CLI::App& open =
      add_api_command(group, invocation,
                      {"open", "List the trips that are in progress", "trip open --device car-0001",
                       with_options(list_open_trips, options)});
  open.add_option("--trip", options->trip, "List only this kind of trip")->check(refuse_empty);
  open.add_option("--device", options->device, "List only this device")->check(refuse_empty);

  CLI::App& end =
      add_api_command(group, invocation,
                      {"end", "End a trip that is in progress, and print its record",
                       "trip end car-0001 drive", with_options(end_open_trip, options)});
  add_required(end, "device", options->device, "Id of the device");
  add_required(end, "trip", options->trip, "Name of the trip");
}

}  // namespace naru::tools
