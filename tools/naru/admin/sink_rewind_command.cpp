// tools/naru/admin/sink_rewind_command.cpp
#include "tools/naru/admin/sink_rewind_command.hpp"

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/time_argument.hpp"

namespace naru::tools {
namespace {

struct RewindOptions {
  std::string sink, to;
  bool is_dry = false;
};

void warn_of_truncation(const Json& answer, WallMillis to) {
  if (find_member(answer, "truncated") != true && find_member(answer, "complete") != false) return;
  const Json& oldest = find_member(answer, "oldest_at");
  if (oldest.is_number() && oldest.get<WallMillis>() < to) {
    print_error(
        "records may be missing: some lanes have deleted all their records from before "
        "that time, and perhaps later ones");
    return;
  }
  print_error("the stream no longer reaches back to that time; " +
              (oldest.is_number()
                   ? "its oldest record is from " + format_time(oldest.get<WallMillis>())
                   : "it is empty"));
}

Outcome run_sink_rewind(ControlClient& broker, bool json, const RewindOptions& options) {
  const Result<WallMillis> to = options.to == "earliest"
                                    ? Result<WallMillis>{WallMillis{0}}
                                    : parse_time(options.to, SystemClock{}.wall());
  if (!to) return to.error();
  std::string path =
      "/v1/sinks/" + percent_encode(options.sink) + "/rewind?to=" + std::to_string(*to);
  if (options.is_dry) path += "&dry_run=true";
  const auto answer = broker.call({.method = "POST", .path = path, .limit = Seconds{300}});
  if (!answer) return with_remedy(answer.error(), "naru sinks");
  if (json) {
    print_json(*answer);
  } else {
    const std::string count = member_cell(*answer, "records");
    const bool is_exact = find_member(*answer, "exact") == true;
    print("sink " + options.sink + (is_exact ? ": " : ": up to ") + count +
          (count == "1" ? " record" : " records") + (*to == 0 ? "" : " since " + format_time(*to)) +
          (options.is_dry ? " would" : " will") + " be sent again\n");
  }
  warn_of_truncation(*answer, *to);
  return ExitCode::done;
}

}  // namespace

void add_sink_rewind_command(CLI::App& sinks, Invocation& invocation) {
  const auto options = std::make_shared<RewindOptions>();
  CLI::App& command = add_api_command(
      sinks, invocation,
      {"rewind", "Send all records since a time again, even those that the target still has",
       "sinks rewind main --to 2026-08-01T12:00Z", with_options(run_sink_rewind, options)});
  add_required(command, "sink", options->sink, "Sink name")->type_name("NAME");
  add_required(command, "--to", options->to,
               "Time of receipt: ISO 8601, a time ago such as -2h, or earliest")
      ->type_name("TIME");
  command.add_flag("--dry-run", options->is_dry, "Count the records and change nothing");
}

}  // namespace naru::tools
