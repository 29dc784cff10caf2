// tools/naru/admin/trace_command.cpp
#include "tools/naru/admin/trace_command.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <thread>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/argument_checks.hpp"
#include "tools/naru/cli/seconds_option.hpp"
#include "tools/naru/cli/stop_signal.hpp"
#include "tools/naru/cli/time_argument.hpp"
#include "tools/naru/manage/record_loss.hpp"

namespace naru::tools {
namespace {

constexpr Millis trace_read_interval{200};

struct TraceOptions {
  std::string client_id;
  std::uint64_t seconds = 300, payload_bytes = 0;
};

// Texts are quoted as in JSON, so a client's text cannot pose as another field or line.
std::string trace_line_text(const Json& line) {
  constexpr std::array<std::string_view, 6> in_columns{"at",      "node",      "node_name",
                                                       "address", "direction", "type"};
  const std::string direction = member_cell(line, "direction");
  std::string text = format_time(line.value("at", WallMillis{0}));
  if (const Json node = find_member(line, "node_name"); !node.is_null()) text += " " + cell(node);
  text += " " + member_cell(line, "address");
  text += direction == "in" ? " in  " : direction == "out" ? " out " : " --  ";
  text = printable(text + member_cell(line, "type"));
  for (const auto& [name, value] : line.items()) {
    if (std::ranges::count(in_columns, name) == 0) text += " " + name + "=" + json_text(value);
  }
  return text;
}

// Prints the pages of one trace, and counts what they lack.
class TracePrinter {
 public:
  explicit TracePrinter(bool json) : json_(json) {}

  // Returns false if nobody reads the output any more.
  bool print_page(const Json& page) {
    for (const Json& name : find_member(page, "missing_names")) missing_.insert(cell(name));
    dropped_ += page.value("dropped", std::uint64_t{0});
    std::string text;
    for (const Json& line : find_member(page, "lines")) {
      text += (json_ ? json_text(line) : trace_line_text(line)) + "\n";
      ++lines_;
    }
    return print(text);
  }

  bool has_lines() const { return lines_ != 0; }
  bool is_complete() const { return dropped_ == 0 && missing_.empty(); }

  void print_summary() const {
    std::string text = "the trace has ended after " + count_text(lines_, "line") + ", with " +
                       std::to_string(dropped_) + " dropped";
    for (const std::string& name : missing_) text += "; " + name + " did not always answer";
    print_error(text);
    if (!json_) return;
    print_json({{"type", "end"}, {"dropped", dropped_}, {"missing_names", missing_}});
  }

 private:
  const bool json_;
  std::uint64_t lines_ = 0, dropped_ = 0;
  std::set<std::string> missing_;
};

// Reads the trace until its time is over, or the user or the reader of the output has had enough.
Result<void> follow_trace(ControlClient& broker, const std::string& path, TracePrinter& printer) {
  for (bool is_first = true; !has_stop_signal(); is_first = false) {
    const auto page = broker.get(path);
    if (!page) return page.error();
    if (!printer.print_page(*page)) break;
    if (find_member(*page, "remaining_ms") == Json(0)) return {};
    if (is_first && !printer.has_lines())
      print_error("no connection with this client id was found; waiting for one");
    std::this_thread::sleep_for(trace_read_interval);
  }
  const auto last = broker.call({.method = "DELETE", .path = path});
  if (!last) return last.error();
  printer.print_page(*last);
  return {};
}

Outcome run_trace(ControlClient& broker, bool json, const TraceOptions& options) {
  const std::string traces = "/v1/clients/" + percent_encode(options.client_id) + "/traces";
  const auto started =
      broker.call({.method = "POST",
                   .path = traces + "?duration_s=" + std::to_string(options.seconds) +
                           "&payload_bytes=" + std::to_string(options.payload_bytes)});
  if (!started) return started.error();
  catch_stop_signals();
  std::string notice = "tracing " + in_quotes(options.client_id) + " for " +
                       format_duration(Seconds{options.seconds});
  if (options.payload_bytes != 0)
    notice += ", with payloads cut to " + count_text(options.payload_bytes, "byte");
  print_error(notice + "; Ctrl-C stops it");
  TracePrinter printer{json};
  printer.print_page(*started);
  const auto followed = follow_trace(broker, traces + "/" + member_cell(*started, "id"), printer);
  if (!followed) return followed.error();
  printer.print_summary();
  return printer.is_complete() ? ExitCode::done : ExitCode::not_done;
}

}  // namespace

void add_trace_command(CLI::App& clients, Invocation& invocation) {
  const auto options = std::make_shared<TraceOptions>();
  CLI::App& trace =
      add_api_command(clients, invocation,
                      {"trace", "Print a client's packets and the broker's reasons, on any node",
                       "clients trace car-0001 --duration 10m --payload-bytes 200",
                       with_options(run_trace, options),
                       "Exits with status 1 if lines were dropped or a node did not answer.\n"});
  add_required(trace, "client_id", options->client_id, "Client id")->type_name("CLIENT_ID");
  trace
      .add_option("--duration", options->seconds, "Stop after this time, at most 1h (default: 5m)")
      ->transform(seconds_between(1, 3'600))
      ->type_name("DURATION");
  trace
      .add_option("--payload-bytes", options->payload_bytes,
                  "Print payloads, cut to this many bytes (default: no payloads)")
      ->check(CLI::Range(0, 4'096));
}

}  // namespace naru::tools
