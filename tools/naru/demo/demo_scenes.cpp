// tools/naru/demo/demo_scenes.cpp
#include "tools/naru/demo/demo_scenes.hpp"

#include <array>
#include <span>
#include <sstream>
#include <thread>

#include <unistd.h>

namespace naru::tools {
namespace {

constexpr std::size_t shown_answer_bytes = 150;

// Returns the answer. Fails unless it contains `expected`.
Result<std::string> expect_answer(ControlClient& client, const ControlClient::Request& request,
                                  const std::string& expected) {
  auto answer = client.text(request);
  if (!answer || answer->find(expected) != std::string::npos) return answer;
  return Error{Errc::io, "the answer to " + request.path + " lacks " + expected + ": " + *answer};
}

// Makes the request, and prints it as a command of curl.
Result<void> show_request(ControlClient& api, const std::string& url,
                          const ControlClient::Request& request, const std::string& expected) {
  print_indented("curl -sS -H \"Authorization: Bearer $NARU_TOKEN\" '" + url + request.path + "'" +
                 (request.body.empty() ? "" : " -d '" + request.body + "'"));
  const auto answer = expect_answer(api, request, expected);
  if (!answer) return answer.error();
  print_indented("  " + answer->substr(0, shown_answer_bytes) + "...");
  return {};
}

struct RentalSample {
  int speed;
  int metres;  // North of the depot's centre.
};

// The depot's radius is 150 m, and its margin 30 m.
constexpr auto rental_drive = std::to_array<RentalSample>({
    {20, 0},
    {20, 50},
    {20, 100},
    {20, 135},
    {2, 155},
    {2, 140},
    {2, 160},
    {2, 140},
    {45, 200},
    {45, 250},
    {45, 300},
    {45, 350},
    {45, 400},
    {45, 450},
    {0, 500},
});

Result<void> drive_rental(const DemoSite& site, std::span<const RentalSample> samples) {
  for (const auto [speed, metres] : samples) {
    const int east = metres * metres / 60;  // The road bends.
    const std::string report = R"({"lat":37.)" + std::to_string(566'500 + metres * 9) +
                               R"(,"lon":126.)" + std::to_string(978'000 + east) + R"(,"speed":)" +
                               std::to_string(speed) + "}";
    const std::string topic = std::string{"vehicles/"} + demo_rental + "/telemetry";
    const auto sent = site.run_naru(
        {"pub", "-p", site.mqtt_port(), "-i", demo_rental, "-q", "1", "-t", topic, "-m", report});
    if (!sent) return sent.error();
    std::this_thread::sleep_for(Millis{200});
  }
  return {};
}

Result<void> define_depot(ControlClient& control) {
  const std::string match = std::string{R"("match":")"} + demo_rental + "\"}";
  const std::array<std::pair<std::string, std::string>, 3> definitions{{
      {"/v1/zones/demo-depot",
       R"({"geojson":{"type":"Point","coordinates":[126.978,37.5665],"radius":150},)"
       R"("margin_m":30})"},
      {"/v1/alerts/demo-left-depot", R"json({"when":"not in_zone('demo-depot')",)json" + match},
      {"/v1/trips/demo-drive", R"({"begin":"speed > 0",)" + match},
  }};
  for (const auto& [path, body] : definitions) {
    print_indented(std::string{"PUT "}.append(path).append(" ").append(body));
    const auto defined = control.call({.method = "PUT", .path = path, .body = body});
    if (!defined) return defined.error();
  }
  return {};
}

// Prints the answer. Fails unless it names the definition exactly once.
Result<void> expect_one(ControlClient& control, const std::string& path, const std::string& name) {
  const std::string quoted = '"' + name + '"';
  const auto answer = expect_answer(control, {.path = path}, quoted);
  if (!answer) return answer.error();
  print_indented(*answer);
  if (answer->find(quoted) == answer->rfind(quoted)) return {};
  return Error{Errc::io, "expected exactly one entry of " + name};
}

}  // namespace

Result<void> show_status(DemoSite& site) {
  const auto status = site.control().get("/v1/status");
  if (!status) return status.error();
  Table table{{"", ""}};
  for (const char* const path : {"health", "connections", "sessions", "counters.publishes_in"})
    table.add({path, member_cell(*status, path)});
  for (const Json& stream : find_member(*status, "streams"))
    table.add(
        {"stream " + member_cell(stream, "name"), member_cell(stream, "records") + " records"});
  print_indented(table.text(Shape::aligned));
  return {};
}

Result<void> show_command(DemoSite& site) {
  const std::string payload = R"({"door":"driver"})";
  const std::string expected = " queued sent delivered accepted running succeeded";
  print_indented("naru cmd send car-0001 unlock '" + payload + "' --wait");
  const auto output =
      site.run_naru({"cmd", "send", "car-0001", "unlock", payload, "--expires", "30s", "--wait"});
  if (!output) return output.error();
  print_indented(*output);
  std::string states;
  std::istringstream lines{*output};
  for (std::string time, state, rest; lines >> time >> state; std::getline(lines, rest))
    states.append(" ").append(state);
  if (states == expected) return {};
  return Error{Errc::io, "the command's states were" + states + "; expected" + expected};
}

Result<std::string> show_api(DemoSite& site) {
  // Each run has its own token, so the printed commands of an earlier run keep working.
  const std::string name =
      "demo-" + std::to_string(SystemClock{}.wall() / 1000) + "-" + std::to_string(::getpid());
  const Json wanted{{"name", name}, {"role", "operator"}, {"expires_s", 7 * 86'400}};
  const auto created =
      site.control().call({.method = "POST", .path = "/v1/tokens", .body = json_text(wanted)});
  if (!created) return created.error();
  std::string token = member_cell(*created, "token");
  print_indented("export NARU_TOKEN=" + token);
  auto api =
      ControlClient::open({.socket = {}, .url = site.api_url(), .token = token, .cafile = {}});
  if (!api) return api.error();
  const std::array<std::pair<ControlClient::Request, std::string>, 3> requests{{
      {{.path = "/v1/devices?prefix=car-&limit=5"}, R"("id":"car-0001","connected":true)"},
      {{.path = "/v1/devices/car-0001/state"}, R"("reported":{")"},
      {{"POST", "/v1/devices/car-0001/commands?wait=30", R"({"name":"unlock"})", Seconds{30}},
       R"("state":"succeeded")"},
  }};
  for (const auto& [request, expected] : requests) {
    if (const auto shown = show_request(*api, site.api_url(), request, expected); !shown)
      return shown.error();
  }
  const auto page = expect_answer(*api, {.path = "/"}, "<title>Naru</title>");
  if (!page) return page.error();
  return token;
}

Result<void> show_zone(DemoSite& site) {
  ControlClient& control = site.control();
  constexpr std::array<RentalSample, 1> parked{{{0, 0}}};  // An earlier run has left it outside.
  if (auto returned = drive_rental(site, parked); !returned) return returned;
  if (auto defined = define_depot(control); !defined) return defined;
  const std::string device = std::string{"/v1/devices/"} + demo_rental;
  const std::string since = "?from=" + std::to_string(SystemClock{}.wall());
  print_indented(std::string{demo_rental} +
                 " drives to the edge, drifts over it twice, leaves and parks");
  if (auto driven = drive_rental(site, rental_drive); !driven) return driven;
  if (auto alert = expect_one(control, device + "/events" + since, "demo-left-depot"); !alert)
    return alert;
  if (auto trip = expect_one(control, device + "/trips" + since, "demo-drive"); !trip) return trip;
  // The dashboard's map needs these.
  const std::array<std::pair<std::string, std::string>, 4> layers{{
      {device + "/events" + since, R"("event":"raised")"},
      {std::string{"/v1/open-alerts?device="} + demo_rental, "demo-left-depot"},
      {device + "/track" + since, "37.571"},
      {"/v1/zone-shapes?bbox=126.97,37.56,126.98,37.57", "demo-depot"},
  }};
  for (const auto& [path, expected] : layers) {
    if (const auto found = expect_answer(control, {.path = path}, expected); !found)
      return found.error();
  }
  return {};
}

}  // namespace naru::tools
