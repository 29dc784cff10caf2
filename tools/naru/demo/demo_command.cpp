// tools/naru/demo/demo_command.cpp: `naru demo`, a broker with a simulated fleet in one command.
#include <memory>

#include <CLI/CLI.hpp>

#include "tools/naru/cli/api_command.hpp"
#include "tools/naru/cli/commands.hpp"
#include "tools/naru/demo/demo_scenes.hpp"
#include "tools/naru/demo/telemetry_watch.hpp"

namespace naru::tools {
namespace {

constexpr const char* demo_notes =
    "Starts a broker and simulated cars on this machine. It shows their telemetry, a command, the "
    "HTTP API, and a car that leaves its zone. Then it prints a link to the dashboard, and how to "
    "stop the broker and the cars. A second run uses a broker and cars that are still running.\n\n"
    "Example: naru demo";

struct DemoOptions {
  std::string data = "var";
  std::size_t vehicles = 20;
  std::string recordings;
  bool is_once = false;
};

void begin_step(const char* heading) { print(std::string{"\n"} + heading + "\n"); }

std::string shell_word(const std::string& text) {
  std::string word = "'";
  for (const char each : text) word += each == '\'' ? std::string{"'\\''"} : std::string{each};
  return word + "'";
}

void print_next_steps(const DemoSite& site, const std::string& token) {
  const std::string& port = site.mqtt_port();
  const std::string broker = site.pid_of("narud"), fleet = site.pid_of("fleet");
  begin_step("The broker and the fleet keep running");
  print_indented("narud: pid " + broker + ", MQTT on 127.0.0.1:" + port + ", data in " +
                 site.data().string());
  print_indented("fleet: pid " + fleet + ", log in " + (site.data() / "fleet.log").string());
  print_indented("Stop both with: kill " + fleet + " " + broker);
  begin_step("Try next");
  print_indented("export PATH=" + shell_word(site.naru().parent_path()) +
                 ":$PATH NARU_SOCKET=" + shell_word(DemoSite::socket_in(site.data())));
  print_indented(
      "naru status\n"
      "naru devices list\n"
      "naru devices state car-0001\n"
      "naru stream tail telemetry --follow\n"
      "naru cmd send car-0002 honk --wait\n"
      "naru cmd send --match 'car-*' blink --rate 5");
  print_indented("naru sub -p " + port + " -t 'vehicles/car-0001/#' -v");
  print_indented("naru pub -p " + port + R"( -q 1 -t vehicles/my-car/telemetry -m '{"speed":42}')");
  print_indented("mosquitto_rr -p " + port + " -t '$commands/car-0002/send/honk' -e replies/me -n");
  begin_step("See the cars drive, and unlock one. This link logs you in");
  print_indented(site.api_url() + "/#/login?token=" + token);
  begin_step("Then see the zone, the alert and the trip on the map");
  print_indented(site.api_url() + "/#/fleet/" + demo_rental);
}

Result<void> finish_once(DemoSite& site, TelemetryWatch& telemetry) {
  begin_step("Checking that telemetry still grows, then stopping what was started");
  if (auto grown = telemetry.await_growth(); !grown) return grown;
  if (auto stopped = site.stop(); !stopped) return stopped;
  print_indented(
      "all seen: telemetry without gaps, a command from queued to succeeded,\n"
      "one alert for the car that left its zone, and its trip");
  return {};
}

Result<void> show_demo(DemoSite& site, const DemoOptions& options) {
  begin_step("Broker");
  if (auto started = site.start_broker(); !started) return started;
  begin_step("Fleet: telemetry through the broker into the stream");
  const auto cars = site.start_fleet(options.vehicles, options.recordings);
  if (!cars) return cars.error();
  TelemetryWatch telemetry{site};
  if (auto arrived = telemetry.await_cars(*cars); !arrived) return arrived;
  begin_step("Status");
  if (auto shown = show_status(site); !shown) return shown;
  begin_step("A command to a vehicle");
  if (auto shown = show_command(site); !shown) return shown;
  begin_step("The fleet's API: list the cars, read the state of one, unlock it");
  const auto token = show_api(site);
  if (!token) return token.error();
  begin_step("A car leaves its zone: one alert, and its trip");
  if (auto shown = show_zone(site); !shown) return shown;
  if (options.is_once) return finish_once(site, telemetry);
  if (auto grown = telemetry.await_growth(); !grown) return grown;
  site.leave_running();
  print_next_steps(site, *token);
  return {};
}

Outcome run_demo(const DemoOptions& options) {
  std::error_code error;
  std::filesystem::create_directories(options.data, error);
  const auto data =
      error ? std::filesystem::path{} : std::filesystem::canonical(options.data, error);
  if (error) {
    return Error{Errc::io, "cannot create " + options.data + ": " + error.message() +
                               "; name a writable directory, as in `naru demo ~/naru-demo`"};
  }
  const auto naru = find_own_program("naru");
  if (!naru) return naru.error();
  auto control = ControlClient::open_socket(DemoSite::socket_in(data));
  catch_stop_signals();
  using enum ChildProcess::Terminal;
  DemoSite site{data, *naru, std::move(control), options.is_once ? shared : detached};
  // The arguments were right, so every failure exits with status 1.
  if (const auto shown = show_demo(site, options); !shown)
    return Error{Errc::io, shown.error().text};
  return ExitCode::done;
}

}  // namespace

void add_demo_command(CLI::App& app, Invocation& invocation) {
  CLI::App* demo =
      app.add_subcommand("demo", "Start a broker with simulated cars, and show its features");
  invocation.declare_offline(*demo, {"starts its own broker and prints text", "--socket"});
  const auto options = std::make_shared<DemoOptions>();
  demo->footer(demo_notes);
  add_nonempty(*demo, "data", "DIRECTORY", options->data,
               "The broker's data directory (default: ./var)");
  demo->add_flag("--once", options->is_once, "Stop the broker and the cars at the end");
  demo->add_option("--vehicles", options->vehicles, "Number of vehicles")
      ->check(CLI::Range(1, 1'000'000))
      ->capture_default_str();
  demo->add_option("--recordings", options->recordings,
                   "Replay a CSV file, or those in a directory (default: generated drives)")
      ->type_name("PATH")
      ->check(CLI::Validator{CLI::ExistingPath}.description(""));
  demo->callback(
      [&invocation, options] { invocation.run = [options] { return run_demo(*options); }; });
}

}  // namespace naru::tools
