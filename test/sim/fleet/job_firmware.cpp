// test/sim/fleet/job_firmware.cpp
//
// A car that gets its commands as AWS IoT jobs: from-aws-iot.md, "Job states".
#include <nlohmann/json.hpp>

#include "broker/net/http/json_text.hpp"
#include "test/sim/fleet/firmware.hpp"

namespace naru::test {
namespace {

class JobFirmware final : public Firmware {
 public:
  JobFirmware(CommandBook& book, CommandTarget& target, MqttClient& client)
      : Firmware(book, target, client),
        topics_("$aws/things/" + target.id + "/jobs/"),
        starts_next_(rng_.chance(0.6)),
        request_(topics_ + (starts_next_ ? "start-next" : "$next/get")) {
    client.options.filters.push_back(topics_ + "notify-next");
    client.options.filters.push_back(request_ + "/accepted");
    client.on_connected.emplace_back([this](bool /*has_session*/) { ask(); });
    client.on_message.emplace_back([this](const mqtt::Publish& message) { on_message(message); });
  }

 private:
  // A response has QoS 0, so the device asks again if it gets none.
  void ask() {
    if (std::exchange(is_asking_, true)) return void(asks_again_ = true);
    awaits_response_ = true;
    if (starts_next_) target_.start_requests.push_back({book_.world.wall(), no_event});
    const auto on_answer = [this](bool /*is_accepted*/) {
      if (starts_next_) target_.start_requests.back().to = book_.world.wall();
      is_asking_ = false;
      if (std::exchange(asks_again_, false)) return ask();
      if (std::exchange(has_timer_, true)) return;
      book_.after(hour_ms / 2, [this] {
        has_timer_ = false;
        if (awaits_response_) ask();
      });
    };
    client_.publish({.topic = request_, .payload = "{}", .on_answer = on_answer});
  }

  void on_message(const mqtt::Publish& message) {
    if (!message.topic.starts_with(topics_)) return;
    const bool is_response = message.topic.starts_with(request_);
    if (is_response) awaits_response_ = false;
    const broker::Json body = broker::parse_json(message.payload).value_or(broker::Json::object());
    if (!body.contains("execution")) return;
    const broker::Json& execution = body.at("execution");
    SentCommand* const command =
        execution.contains("jobDocument") ? receive(execution.value("jobId", "")) : nullptr;
    if (!is_response) return ask();
    if (command != nullptr) run(*command);
  }

  std::optional<MqttClient::Outgoing> make_reply(const SentCommand& command,
                                                 CommandState state) const override {
    using enum CommandState;
    if (state == accepted) return std::nullopt;
    const Bytes status = state == running     ? "IN_PROGRESS"
                         : state == succeeded ? "SUCCEEDED"
                         : state == failed    ? "FAILED"
                                              : "REJECTED";
    return MqttClient::Outgoing{
        topics_ + command.id + "/update",
        R"({"status":")" + status + R"(","statusDetails":)" + result_of(command) + '}'};
  }

  const Bytes topics_;
  const bool starts_next_;  // Otherwise it only fetches the next job.
  const Bytes request_;
  bool is_asking_ = false;   // A request has no PUBACK yet.
  bool asks_again_ = false;  // Another one is to follow that PUBACK.
  bool awaits_response_ = false, has_timer_ = false;
};

}  // namespace

std::unique_ptr<Firmware> make_job_firmware(CommandBook& book, Car& car) {
  for (Server* const server : book.world.servers()) server->options.settings.fleet.aws_iot = true;
  CommandTarget& target =
      book.targets.emplace_back(CommandTarget{car.id, &car, CommandTarget::Route::jobs});
  return std::make_unique<JobFirmware>(book, target, *car.client);
}

}  // namespace naru::test
