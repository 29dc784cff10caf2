// broker/bridge/local_requests.cpp
#include "broker/bridge/local_requests.hpp"

#include <utility>

namespace naru::broker {

template <class Step>
auto LocalRequests::on_own_thread(const Step& step) {
  return [resume = resume_, step = step](auto result) {
    resume([step, result = std::move(result)]() mutable { step(std::move(result)); });
  };
}

void LocalRequests::pass() {
  pass_dead_letters();
  pass_commands();
  if (core_.wants_look() && !is_looking_) look_at_queue();
}

// A packet id is valid only on the connection that was there when the letter was passed on.
void LocalRequests::pass_dead_letters() {
  for (Undeliverable& each : core_.relay().take_undeliverable()) {
    const auto on_stored = [this, connection = core_.wished(Side::local), id = each.packet_id,
                            qos = each.message.qos](bool is_stored) {
      if (connection == 0 || connection != core_.wished(Side::local)) return;
      if (is_stored) return core_.relay().on_dead_letter(id, qos);
      core_.on_lost(Side::local, "this broker cannot store a dead letter", broker_.now());
    };
    broker_.store_dead_letter(core_.settings().local_client_id, std::move(each),
                              on_own_thread(on_stored));
  }
}

void LocalRequests::pass_commands() {
  CommandRelay* const commands = &core_.relay().commands();
  for (CommandHandover& each : commands->take_handovers()) {
    const auto on_handed = [this, commands, device = each.device, id = each.id](bool is_taken) {
      commands->on_handed(device, id, is_taken, broker_.now());
    };
    const auto on_reply = [this, commands, device = each.device, id = each.id](Bytes payload) {
      commands->on_reply(device, id, std::move(payload), broker_.now());
    };
    broker_.hand_over(std::move(each), on_own_thread(on_handed), on_own_thread(on_reply));
  }
  if (std::optional<ClientQuery> query = commands->take_query(broker_.now())) {
    const auto on_survey = [this, commands](ClientSurvey survey) {
      commands->on_survey(std::move(survey), broker_.now());
    };
    broker_.survey_clients(std::move(*query), on_own_thread(on_survey));
  }
}

// The answer counts only for the connection that was there when it was asked for.
void LocalRequests::look_at_queue() {
  is_looking_ = true;
  const auto on_place = [this, connection = core_.wished(Side::local)](QueuePlace place) {
    is_looking_ = false;
    if (connection == core_.wished(Side::local)) core_.on_queue(place, broker_.now());
  };
  broker_.look_at_queue(core_.settings().local_client_id, on_own_thread(on_place));
}

}  // namespace naru::broker
