// tools/naru/manage/history_commands.cpp
//
// `naru devices history`, `track`, `events`, `trips` and `distance`.
#include <CLI/CLI.hpp>

#include "broker/text/take_until.hpp"
#include "storage/base/options.hpp"
#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/cli/known_names.hpp"
#include "tools/naru/cli/pages.hpp"
#include "tools/naru/cli/range_end.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/manage/alert_commands.hpp"

namespace naru::tools {
namespace {

constexpr Millis history_time{60'000};
constexpr const char* thinned_notice =
    "the result is thinned; for every point, raise --points or choose a shorter range of time";

struct HistoryOptions {
  std::string device, from, to, signals, stream, trip;
  std::string order = "asc", format = "geojson";
  std::optional<std::uint64_t> points;
  bool is_exhaustive = false, has_segments = false, has_flags = false, ends_parked = false;
};

// The path ends with '?' or '&'.
Result<std::string> history_path(const HistoryOptions& options, const char* route) {
  std::string path = "/v1/devices/" + percent_encode(options.device) + "/" + route + "?";
  const WallMillis now = SystemClock{}.wall();
  const std::string to = resolve_range_end(options.from, options.to);
  for (const auto& [name, text] : {std::pair{"from=", options.from}, {"to=", to}}) {
    if (text.empty()) continue;
    const auto time = time_parameter(text, now);
    if (!time) return time.error();
    path.append(name).append(*time).append("&");
  }
  if (options.points) path += "points=" + std::to_string(*options.points) + "&";
  if (!options.stream.empty()) path += "stream=" + percent_encode(options.stream) + "&";
  if (options.is_exhaustive) path += "exhaustive=true&";
  return path;
}

Outcome outcome_of_history(const Json& answer) {
  if (find_member(answer, "thinned") == Json(true)) print_error(thinned_notice);
  print_warnings(answer);
  if (find_member(answer, "truncated") != Json(true)) return ExitCode::done;
  print_error("the result is incomplete; choose a shorter range of time, or fewer signals");
  return ExitCode::not_done;
}

void warn_of_empty_signals(const Json& signals, BytesView wanted) {
  while (!wanted.empty()) {
    const std::string name{trim(broker::take_until(wanted, ','))};
    if (signals.value(name, Json{}).empty())
      print_error("--signals: no sample in this range of time has " + in_quotes(name));
  }
}

Outcome print_signal_history(ControlClient& broker, bool json, const HistoryOptions& options) {
  auto path = history_path(options, "history");
  if (!path) return path.error();
  *path += "order=" + options.order;
  if (!options.signals.empty()) *path += "&signals=" + percent_encode(options.signals);
  const auto answer = broker.call({.path = *path, .limit = history_time});
  if (!answer) return answer.error();
  const Json signals = answer->value("signals", Json::object());
  warn_of_empty_signals(signals, options.signals);
  if (json) {
    print_json(*answer);
    return outcome_of_history(*answer);
  }
  std::vector<Table::Row> rows;
  for (const auto& [name, points] : signals.items()) {
    for (const Json& point : points)
      rows.push_back({format_time(point.at(0).get<WallMillis>()), name, cell(point.at(1))});
  }
  std::ranges::stable_sort(rows, [&](const Table::Row& a, const Table::Row& b) {
    return options.order == "asc" ? a[0] < b[0] : b[0] < a[0];
  });
  Table table{{"TIME", "SIGNAL", "VALUE"}};
  for (Table::Row& row : rows) table.add(std::move(row));
  print(table.text(output_shape(false)));
  return outcome_of_history(*answer);
}

Outcome print_device_track(ControlClient& broker, bool json, const HistoryOptions& options) {
  if (json && options.format != "geojson")
    return Error{Errc::invalid, "--json cannot be used with --format " + options.format};
  auto path = history_path(options, "track");
  if (!path) return path.error();
  *path += "format=" + options.format;
  if (options.has_segments) *path += "&segments=true";
  if (options.has_flags) *path += "&flags=true";
  const auto text = broker.text({.path = *path, .limit = history_time});
  if (!text) return text.error();
  print(text->ends_with('\n') ? *text : *text + '\n');
  // The warnings of GPX and CSV come in a header, which ControlClient prints.
  const Json feature = read_json(*text).value_or(Json::object());
  print_warnings(feature);
  return outcome_of_history(find_member(feature, "properties"));
}

Outcome print_device_log(ControlClient& broker, bool json, const HistoryOptions& options,
                         const char* name, const std::vector<Column>& columns) {
  const auto path = history_path(options, name);
  if (!path) return path.error();
  return print_pages(broker, {.path = *path, .name = name}, columns, json);
}

Outcome print_device_events(ControlClient& broker, bool json, const HistoryOptions& options) {
  return print_device_log(broker, json, options, "events",
                          {{"TIME", "at"},
                           {"ALERT", "alert"},
                           {"EVENT", "event"},
                           {"VALUES", "values"},
                           {"FEATURE", "feature"},
                           {"LATE", "late"},
                           {"TAGS", "tags"}});
}

Outcome print_device_trips(ControlClient& broker, bool json, const HistoryOptions& options) {
  return print_device_log(broker, json, options, "trips",
                          {{"STARTED", "started_at"},
                           {"ENDED", "ended_at"},
                           {"TRIP", "trip"},
                           {"METRES", "distance_m", distance_cell},
                           {"TOP SPEED", "top_speed"},
                           {"REASON", "reason"},
                           {"LATE", "late"},
                           {"TAGS", "tags"},
                           {"UNDATED", "undated"}});
}

Outcome print_device_distance(ControlClient& broker, bool json, const HistoryOptions& options) {
  auto path = history_path(options, "distance");
  if (!path) return path.error();
  if (options.ends_parked) *path += "parked=true&";
  if (!options.trip.empty()) *path += "trip=" + percent_encode(options.trip);
  const auto answer = broker.call({.path = *path, .limit = history_time});
  if (!answer) return answer.error();
  print_warnings(*answer);
  if (json) {
    print_json(*answer);
    return ExitCode::done;
  }
  Json summary = *answer;
  summary["gaps"] = find_member(*answer, "gaps").size();
  summary["drives"] = find_member(*answer, "drives").size();
  print_list(Json::array({summary}),
             {{"METRES", "distance_m"},
              {"SOURCE", "distance_source"},
              {"STATUS", "status"},
              {"REPORTED UNTIL", "reported_until", time_cell},
              {"GAPS", "gaps"},
              {"DRIVES", "drives"},
              {"AT LEAST", "distance_min_m"},
              {"AT MOST", "distance_max_m"}},
             false);
  return ExitCode::done;
}

}  // namespace

void add_history_commands(CLI::App& app, Invocation& invocation) {
  CLI::App& devices = *app.get_subcommand("devices");
  const auto options = std::make_shared<HistoryOptions>();
  const auto add = [&](ApiCommand definition) {
    definition.run = [run = std::move(definition.run), options](ControlClient& broker, bool json) {
      Outcome outcome = run(broker, json);
      const auto device = broker.get("/v1/devices/" + percent_encode(options->device));
      if (!device && device.error().code == Errc::not_found)
        suggest_device(broker, options->device);
      return outcome;
    };
    CLI::App& command = add_api_command(devices, invocation, std::move(definition));
    add_required(command, "device", options->device, "The device's client id");
    add_nonempty(command, "--from", "TIME", options->from,
                 "Start at this time of measurement (2026-08-01T12:00Z, or -2h)");
    add_nonempty(command, "--to", "TIME", options->to, "End at this time");
    return &command;
  };
  CLI::App* const history = add({"history", "Print a device's signals over time",
                                 "devices history car1 --signals speed,battery --from -1h",
                                 with_options(print_signal_history, options)});
  history->add_option("--signals", options->signals,
                      "Print these signals, separated by commas (default: the first 32)");
  history->add_option("--order", options->order, "Print the oldest (asc) or the newest first")
      ->check(CLI::IsMember({"asc", "desc"}));
  CLI::App* const track = add({"track", "Print a device's positions as GeoJSON, GPX or CSV",
                               "devices track car1 --from -1d --format gpx",
                               with_options(print_device_track, options)});
  track->add_option("--format", options->format, "Print this format (default: geojson)")
      ->check(CLI::IsMember({"geojson", "gpx", "csv"}));
  track->add_flag("--segments", options->has_segments,
                  "In GPX, begin a segment after each pause of more than 15 minutes");
  track->add_flag("--flags", options->has_flags,
                  "In CSV, add a column for each warning, such as thinned");
  for (CLI::App* const command : {history, track}) {
    command->add_option("--points", options->points,
                        "Thin to this many points, from 2 to 10000 (default: 1000; for GPX and CSV "
                        "10000)");
  }
  add({"events", "List a device's raised and cleared alerts", "devices events car1 --from -1d",
       with_options(print_device_events, options)});
  add({"trips", "List a device's finished trips", "devices trips car1 --from -7d",
       with_options(print_device_trips, options)});
  CLI::App* const distance = add({"distance", "Compute how far a device has moved, as for a bill",
                                  "devices distance car1 --from -2h --to -1h",
                                  with_options(print_device_distance, options)});
  distance->add_flag("--parked", options->ends_parked,
                     "State that the device stood at --to, as when it was locked then");
  add_nonempty(*distance, "--trip", "NAME", options->trip,
               "Use this trip definition (default: one that applies to the device)");
  for (CLI::App* const command : {history, track, distance}) {
    command->add_option("--stream", options->stream, "Read only this stream")->check(refuse_empty);
    command->add_flag("--exhaustive", options->is_exhaustive,
                      "Search all later records for late uploads");
  }
}

}  // namespace naru::tools
